#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
# The first commands of the README as they stand, in a copy of this tree on a bare system: as root
# on Debian 12 and 13, and with environment.yml as an ordinary user on a system without apt.
# It prints the minutes since the start after each command. Arguments: bookworm, trixie, conda.
set -eu
# shellcheck source=test/support/suite.sh
. "$(dirname "$0")/../support/suite.sh"
cd "$root"

# A bare Debian that reaches the package registries as this machine does.
make_system() {
    mkdir "$system"
    tar -C "$system" -xf "$(test/packages/root "$1")"
    for file in resolv.conf hosts; do cp -L --remove-destination "/etc/$file" "$system/etc/"; done
    cp /etc/ssl/certs/ca-certificates.crt "$system/etc/authorities.crt"
    cat /etc/apt/apt.conf.d/* | grep '^Acquire::.*;$' >"$system/etc/apt/apt.conf.d/network" || :
    mkdir -p "$system/home/user/tarn"
    git ls-files -z -co --exclude-standard | tar -c --null --ignore-failed-read -T - |
        tar -C "$system/home/user/tarn" -x
}

# inside USER COMMAND: nothing that it starts outlives it.
inside() {
    set -- chroot --userspec="$1:$1" "$system" /bin/sh -c "cd ~/tarn && $2"
    for name in SSL_CERT_FILE PIP_CERT NODE_EXTRA_CA_CERTS MAMBA_SSL_VERIFY; do
        set -- "$name=/etc/authorities.crt" "$@"
    done
    # shellcheck disable=SC2016 # the arguments are the inner shell's
    unshare --mount --pid --fork --kill-child sh -ec 'mount --bind "$0" "$0"
        mount -t proc proc "$0/proc"; mount --rbind /dev "$0/dev"; mount --rbind /sys "$0/sys"
        exec env -i HOME=/home/user LANG=C.UTF-8 \
            PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin "$@"' "$system" "$@"
}

# step USER COMMAND [PREFIX]
step() {
    one "$name_of_system: $2" inside "$1" "${3:-}$2"
    echo "    $(($(date +%s) - began)) s since the start"
}

apt_settings() {
    (cd "$system/etc/apt" && find sources.list* preferences* -type f -exec cksum {} +)
}

# The lines of the README's first block, without their comments.
first_commands() {
    awk '/^```/ { if (blocks++) exit; next } blocks { sub(/ *#.*/, ""); print }' README.md
}

debian() {
    make_system "$1"
    before=$(apt_settings)
    began=$(date +%s)
    while read -r command; do step 0 "$command"; done <<COMMANDS
$(first_commands)
COMMANDS
    one "$1: apt has no new source or pin" test "$before" = "$(apt_settings)"
    one "$1: there is no Java" inside 0 "! command -v java"
    step 0 "./dev build"
}

conda() {
    make_system bookworm
    rm "$system"/usr/bin/apt*
    cp "$(command -v micromamba)" "$system/usr/local/bin/"
    echo "user:x:1000:1000::/home/user:/bin/sh" >>"$system/etc/passwd"
    chown -R 1000:1000 "$system/home/user"
    began=$(date +%s)
    step 1000 "micromamba create -q -y -f environment.yml"
    step 1000 "./dev test" "micromamba run -n tarn "
    one "conda: the tests have fetched nothing by npm" test ! -e "$system/home/user/tarn/build/lib"
    step 1000 "./dev demo" "micromamba run -n tarn "
}

[ $# -gt 0 ] || set -- bookworm trixie conda
for name_of_system in "$@"; do
    system=$folder/$name_of_system
    if ! unshare --mount --pid --fork true 2>/dev/null; then
        skip "$name_of_system" "a bare system needs root"
    elif [ "$name_of_system" = conda ]; then
        conda
    else
        debian "$name_of_system"
    fi
    rm -rf --one-file-system "$system"
done
report
