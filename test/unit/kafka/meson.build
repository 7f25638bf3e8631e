if cc.has_header('librdkafka/rdkafka.h')
  test('kafka_library', executable('kafka_library_test', 'library_test.c',
      dependencies: [kafka_dep, cmocka_dep]),
    suite: 'unit/kafka')
endif
