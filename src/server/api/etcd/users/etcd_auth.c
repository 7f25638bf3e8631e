/* SPDX-License-Identifier: Apache-2.0 */
/*
 * etcd_auth.c - the Auth service: its messages and error texts. state/access/users.h does the work,
 * and etcd_password.h hashes passwords.
 */
#include "server/api/etcd/users/etcd_password.h"

#define WIRE_TYPE struct users_options
const struct wire_message etcd_user_options =
    WIRE_TABLE("authpb.UserAddOptions", WIRE_FIELD(1, BOOL, no_password, "no_password"));
#undef WIRE_TYPE

static const struct wire_enum permit_types =
    WIRE_VALUES("authpb.Permission.Type", "READ", "WRITE", "READWRITE");
#define WIRE_TYPE struct users_permission
const struct wire_message etcd_permission =
    WIRE_TABLE("authpb.Permission", WIRE_CHOICE(1, ENUM, type, "permType", permit_types),
               WIRE_FIELD(2, BYTES, key, "key"), WIRE_FIELD(3, BYTES, range_end, "range_end"));
#undef WIRE_TYPE

#define WIRE_TYPE struct etcd_auth_request
#define NO_FIELDS(name) {(name), NULL, 0, sizeof(WIRE_TYPE)}
static const struct wire_message enable_request = NO_FIELDS("etcdserverpb.AuthEnableRequest");
static const struct wire_message disable_request = NO_FIELDS("etcdserverpb.AuthDisableRequest");
static const struct wire_message status_request = NO_FIELDS("etcdserverpb.AuthStatusRequest");
static const struct wire_message login_request =
    WIRE_TABLE("etcdserverpb.AuthenticateRequest", WIRE_FIELD(1, STRING, users.user, "name"),
               WIRE_FIELD(2, STRING, password, "password"));
static const struct wire_message add_request =
    WIRE_TABLE("etcdserverpb.AuthUserAddRequest", WIRE_FIELD(1, STRING, users.user, "name"),
               WIRE_FIELD(2, STRING, password, "password"),
               WIRE_SUB(3, MESSAGE, users.options, "options", etcd_user_options),
               WIRE_FIELD(4, STRING, hashed, "hashedPassword"));
static const struct wire_message show_request =
    WIRE_TABLE("etcdserverpb.AuthUserGetRequest", WIRE_FIELD(1, STRING, users.user, "name"));
static const struct wire_message list_request = NO_FIELDS("etcdserverpb.AuthUserListRequest");
static const struct wire_message delete_request =
    WIRE_TABLE("etcdserverpb.AuthUserDeleteRequest", WIRE_FIELD(1, STRING, users.user, "name"));
static const struct wire_message set_password_request = WIRE_TABLE(
    "etcdserverpb.AuthUserChangePasswordRequest", WIRE_FIELD(1, STRING, users.user, "name"),
    WIRE_FIELD(2, STRING, password, "password"), WIRE_FIELD(3, STRING, hashed, "hashedPassword"));
static const struct wire_message grant_role_request =
    WIRE_TABLE("etcdserverpb.AuthUserGrantRoleRequest", WIRE_FIELD(1, STRING, users.user, "user"),
               WIRE_FIELD(2, STRING, users.role, "role"));
static const struct wire_message revoke_role_request =
    WIRE_TABLE("etcdserverpb.AuthUserRevokeRoleRequest", WIRE_FIELD(1, STRING, users.user, "name"),
               WIRE_FIELD(2, STRING, users.role, "role"));
static const struct wire_message role_add_request =
    WIRE_TABLE("etcdserverpb.AuthRoleAddRequest", WIRE_FIELD(1, STRING, users.role, "name"));
static const struct wire_message role_show_request =
    WIRE_TABLE("etcdserverpb.AuthRoleGetRequest", WIRE_FIELD(1, STRING, users.role, "role"));
static const struct wire_message role_list_request = NO_FIELDS("etcdserverpb.AuthRoleListRequest");
static const struct wire_message role_delete_request =
    WIRE_TABLE("etcdserverpb.AuthRoleDeleteRequest", WIRE_FIELD(1, STRING, users.role, "role"));
static const struct wire_message permit_request = WIRE_TABLE(
    "etcdserverpb.AuthRoleGrantPermissionRequest", WIRE_FIELD(1, STRING, users.role, "name"),
    WIRE_SUB(2, POINTER, users.permission, "perm", etcd_permission));
static const struct wire_message unpermit_request = WIRE_TABLE(
    "etcdserverpb.AuthRoleRevokePermissionRequest", WIRE_FIELD(1, STRING, users.role, "role"),
    WIRE_FIELD(2, BYTES, users.key, "key"), WIRE_FIELD(3, BYTES, users.range_end, "range_end"));
#undef WIRE_TYPE

#define WIRE_TYPE struct etcd_auth_response
#define HEADER WIRE_SUB(1, MESSAGE, header, "header", etcd_header)
static const struct wire_message enable_response =
    WIRE_TABLE("etcdserverpb.AuthEnableResponse", HEADER);
static const struct wire_message disable_response =
    WIRE_TABLE("etcdserverpb.AuthDisableResponse", HEADER);
static const struct wire_message status_response = WIRE_TABLE(
    "etcdserverpb.AuthStatusResponse", HEADER, WIRE_FIELD(2, BOOL, users.is_on, "enabled"),
    WIRE_FIELD(3, UINT64, users.revision, "authRevision"));
static const struct wire_message login_response =
    WIRE_TABLE("etcdserverpb.AuthenticateResponse", HEADER, WIRE_FIELD(2, STRING, token, "token"));
static const struct wire_message add_response =
    WIRE_TABLE("etcdserverpb.AuthUserAddResponse", HEADER);
static const struct wire_message show_response = WIRE_TABLE(
    "etcdserverpb.AuthUserGetResponse", HEADER, WIRE_FIELD(2, TEXTS, users.names, "roles"));
static const struct wire_message list_response = WIRE_TABLE(
    "etcdserverpb.AuthUserListResponse", HEADER, WIRE_FIELD(2, TEXTS, users.names, "users"));
static const struct wire_message delete_response =
    WIRE_TABLE("etcdserverpb.AuthUserDeleteResponse", HEADER);
static const struct wire_message set_password_response =
    WIRE_TABLE("etcdserverpb.AuthUserChangePasswordResponse", HEADER);
static const struct wire_message grant_role_response =
    WIRE_TABLE("etcdserverpb.AuthUserGrantRoleResponse", HEADER);
static const struct wire_message revoke_role_response =
    WIRE_TABLE("etcdserverpb.AuthUserRevokeRoleResponse", HEADER);
static const struct wire_message role_add_response =
    WIRE_TABLE("etcdserverpb.AuthRoleAddResponse", HEADER);
static const struct wire_message role_show_response =
    WIRE_TABLE("etcdserverpb.AuthRoleGetResponse", HEADER,
               WIRE_SUB(2, REPEATED, users.permissions, "perm", etcd_permission));
static const struct wire_message role_list_response = WIRE_TABLE(
    "etcdserverpb.AuthRoleListResponse", HEADER, WIRE_FIELD(2, TEXTS, users.names, "roles"));
static const struct wire_message role_delete_response =
    WIRE_TABLE("etcdserverpb.AuthRoleDeleteResponse", HEADER);
static const struct wire_message permit_response =
    WIRE_TABLE("etcdserverpb.AuthRoleGrantPermissionResponse", HEADER);
static const struct wire_message unpermit_response =
    WIRE_TABLE("etcdserverpb.AuthRoleRevokePermissionResponse", HEADER);
#undef WIRE_TYPE

static const struct grpc_error errors[] = {
    [USERS_USER_EMPTY] = {GRPC_INVALID_ARGUMENT, "etcdserver: user name is empty"},
    [USERS_USER_EXISTS] = {GRPC_FAILED_PRECONDITION, "etcdserver: user name already exists"},
    [USERS_NO_USER] = {GRPC_FAILED_PRECONDITION, "etcdserver: user name not found"},
    [USERS_ROLE_EMPTY] = {GRPC_INVALID_ARGUMENT, "etcdserver: role name is empty"},
    [USERS_ROLE_EXISTS] = {GRPC_FAILED_PRECONDITION, "etcdserver: role name already exists"},
    [USERS_NO_ROLE] = {GRPC_FAILED_PRECONDITION, "etcdserver: role name not found"},
    [USERS_ROLE_NOT_GRANTED] = {GRPC_FAILED_PRECONDITION,
                                "etcdserver: role is not granted to the user"},
    [USERS_PERMISSION_NOT_GIVEN] = {GRPC_INVALID_ARGUMENT, "etcdserver: permission not given"},
    [USERS_PERMISSION_NOT_GRANTED] = {GRPC_FAILED_PRECONDITION,
                                      "etcdserver: permission is not granted to the role"},
    [USERS_NO_ROOT] = {GRPC_FAILED_PRECONDITION, "etcdserver: root user does not exist"},
    [USERS_NO_ROOT_ROLE] = {GRPC_FAILED_PRECONDITION,
                            "etcdserver: root user does not have root role"},
    [USERS_INVALID] = {GRPC_INVALID_ARGUMENT, "etcdserver: invalid auth management"},
};

static status finish(struct etcd_change *change, struct access_context *access, status result)
{
    struct etcd_auth_response *response = change->response;
    struct keyspace_revisions revisions;
    change->refusal = errors[response->users.error];
    TRY(result);
    TRY(keyspace_revisions(access->catalog.view, access->catalog.diag, &revisions));
    response->header.revision = revisions.newest;
    return OK;
}

static status ask(struct etcd_call *call, struct access_context *access, users_operation *operation)
{
    const struct etcd_auth_request *request = call->change.request;
    struct etcd_auth_response *response = call->change.response;
    return finish(&call->change, access, operation(access, &request->users, &response->users));
}

static status carry_out(struct command *command, struct access_context *access,
                        users_operation *operation)
{
    struct etcd_change *change = command->user;
    struct etcd_auth_request *request = change->request;
    struct etcd_auth_response *response = change->response;
    response->users.error = USERS_FINE;
    status read = etcd_password_read(request, NULL, &request->users.password);
    TRY(finish(change, access, users_change(access, operation, &request->users, &response->users)));
    return read; /* a refusal goes first */
}

/* Each operation checks its caller by itself. */
static status authorize(struct command *command, struct access_context *access)
{
    (void)command, (void)access;
    return OK;
}

#define READ(name)                                                                                 \
    static status read_##name(struct etcd_call *call, struct access_context *access)               \
    {                                                                                              \
        return ask(call, access, users_##name);                                                    \
    }
#define WRITE(name)                                                                                \
    static status write_##name(struct command *command, struct command_context *context)           \
    {                                                                                              \
        return carry_out(command, &context->access, users_##name);                                 \
    }
WRITE(enable)
WRITE(disable)
READ(status)
WRITE(add)
READ(show)
READ(list)
WRITE(delete)
WRITE(set_password)
WRITE(grant_role)
WRITE(revoke_role)
WRITE(role_add)
READ(role_show)
READ(role_list)
WRITE(role_delete)
WRITE(permit)
WRITE(unpermit)

#define METHOD(gateway, rule, name)                                                                \
    {"auth/" gateway}, RULE_ETCD_##rule, &name##_request, &name##_response
static const struct etcd_method methods[] = {
    {ETCD_PATH("/etcdserverpb.Auth/AuthEnable"), METHOD("enable", AUTH_SWITCH, enable),
     .write = {"ETCD_AUTH_SWITCH", write_enable, authorize}},
    {ETCD_PATH("/etcdserverpb.Auth/AuthDisable"), METHOD("disable", AUTH_SWITCH, disable),
     .write = {"ETCD_AUTH_SWITCH", write_disable, authorize}},
    {ETCD_PATH("/etcdserverpb.Auth/AuthStatus"), METHOD("status", AUTH_STATUS, status),
     .read = read_status},
    {ETCD_PATH("/etcdserverpb.Auth/Authenticate"), METHOD("authenticate", AUTHENTICATE, login),
     .run = etcd_password_login},
    {ETCD_PATH("/etcdserverpb.Auth/UserAdd"), METHOD("user/add", USER_CHANGE, add),
     .write = {"ETCD_USER_CHANGE", write_add, authorize}, .run = etcd_password_set},
    {ETCD_PATH("/etcdserverpb.Auth/UserGet"), METHOD("user/get", AUTH_SHOW, show),
     .read = read_show},
    {ETCD_PATH("/etcdserverpb.Auth/UserList"), METHOD("user/list", AUTH_SHOW, list),
     .read = read_list},
    {ETCD_PATH("/etcdserverpb.Auth/UserDelete"), METHOD("user/delete", USER_CHANGE, delete),
     .write = {"ETCD_USER_CHANGE", write_delete, authorize}},
    {ETCD_PATH("/etcdserverpb.Auth/UserChangePassword"),
     METHOD("user/changepw", USER_CHANGE, set_password),
     .write = {"ETCD_USER_CHANGE", write_set_password, authorize}, .run = etcd_password_set},
    {ETCD_PATH("/etcdserverpb.Auth/UserGrantRole"), METHOD("user/grant", ROLE_CHANGE, grant_role),
     .write = {"ETCD_ROLE_CHANGE", write_grant_role, authorize}},
    {ETCD_PATH("/etcdserverpb.Auth/UserRevokeRole"),
     METHOD("user/revoke", ROLE_CHANGE, revoke_role),
     .write = {"ETCD_ROLE_CHANGE", write_revoke_role, authorize}},
    {ETCD_PATH("/etcdserverpb.Auth/RoleAdd"), METHOD("role/add", ROLE_CHANGE, role_add),
     .write = {"ETCD_ROLE_CHANGE", write_role_add, authorize}},
    {ETCD_PATH("/etcdserverpb.Auth/RoleGet"), METHOD("role/get", AUTH_SHOW, role_show),
     .read = read_role_show},
    {ETCD_PATH("/etcdserverpb.Auth/RoleList"), METHOD("role/list", AUTH_SHOW, role_list),
     .read = read_role_list},
    {ETCD_PATH("/etcdserverpb.Auth/RoleDelete"), METHOD("role/delete", ROLE_CHANGE, role_delete),
     .write = {"ETCD_ROLE_CHANGE", write_role_delete, authorize}},
    {ETCD_PATH("/etcdserverpb.Auth/RoleGrantPermission"), METHOD("role/grant", ROLE_PERMIT, permit),
     .write = {"ETCD_ROLE_PERMIT", write_permit, authorize}},
    {ETCD_PATH("/etcdserverpb.Auth/RoleRevokePermission"),
     METHOD("role/revoke", ROLE_PERMIT, unpermit),
     .write = {"ETCD_ROLE_PERMIT", write_unpermit, authorize}},
};
const struct etcd_service etcd_auth_service = {methods, COUNTOF(methods)};
