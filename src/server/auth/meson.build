auth_lib = static_library('auth',
  'credentials.c', 'folder_token.c', 'rate_limit.c',
  'jwks.c', 'jwt.c', 'jwt_claims.c',
  'oidc.c', 'oidc_code.c', 'oidc_fetch.c', 'oidc_setting.c', 'oidc_shared.c',
  include_directories: src_inc,
  dependencies: [base_dep, env_dep, net_dep, threads_dep])
auth_dep = declare_dependency(link_with: auth_lib, include_directories: src_inc,
  dependencies: [base_dep, env_dep, net_dep, threads_dep])
