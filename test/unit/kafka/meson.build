foreach name : ['batches', 'scram']
  test('kafka-' + name, executable('kafka_' + name + '_test', name + '_test.c',
      dependencies: [kafka_dep, cmocka_dep]),
    suite: 'unit/kafka',
    env: {'TARN_FIXTURES': meson.project_source_root() / 'test/fixtures/kafka'})
endforeach
