foreach name : ['conditions', 'recorder', 'redact']
  test(name, executable('recorder_' + name + '_test', name + '_test.c',
    dependencies: [recorder_dep, cmocka_dep]), suite: 'unit/recorder', timeout: 120)
endforeach
