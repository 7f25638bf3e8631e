# All that `./dev demo`, `./dev serve` and `./dev test` need, without root and on any Linux:
#
#   micromamba create -y -f environment.yml && micromamba activate tarn
name: tarn
channels:
  - conda-forge
  - nodefaults
dependencies:
  - gcc=14
  - conda-gcc-specs # makes gcc look for headers and libraries in the environment
  - binutils
  - sysroot_linux-64=2.34
  - meson
  - ninja
  - pkg-config
  - python=3.12
  - pip
  - nodejs # its npm fetches DuckDB's library
  - curl
  - cmocka
  - isa-l
  - libcurl
  - libhwloc
  - libnghttp2
  - librdkafka
  - libuv
  - lmdb
  - lz4-c
  - openssl
  - xxhash
  - yaml
  - zlib
  - zstd
