test('worth', executable('usage_worth_test', 'worth_test.c',
  dependencies: [usage_dep, cmocka_dep]), suite: 'unit/usage')
