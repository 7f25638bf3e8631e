test('bolt',
  executable('bolt_test', 'bolt_test.c', dependencies: [bolt_dep, cmocka_dep]),
  suite: 'unit/bolt', timeout: 60)
