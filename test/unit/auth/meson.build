stand_in = static_library('auth_stand_in', 'stand_in.c', dependencies: [auth_dep, cmocka_dep])
foreach name : ['oidc_setting', 'oidc_token', 'oidc_keys', 'rate_limit']
  test(name, executable('auth_' + name + '_test', name + '_test.c', link_with: stand_in,
    dependencies: [auth_dep, cmocka_dep]),
    suite: 'unit/auth')
endforeach
