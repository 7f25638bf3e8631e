/* SPDX-License-Identifier: Apache-2.0 */
/*
 * replica_members.c - the members of the group, and changes of the membership.
 *
 * The consensus core knows ids and roles. Names and addresses are in each member's `info`: {format
 * u8 = 1, name, peer address, api address, wish u8, place id varint, former address}, each text as
 * {size varint, bytes}. The last two, or the last three, are left out if they are 0 and empty;
 * later versions may add more. Applying a configuration writes its payload under "members" of the
 * cluster's keys, so digest, snapshots and recovery include it.
 *
 * An unstarted member is a learner with an address, and with an id that no node has. One
 * configuration replaces it by the fresh node at that address, which keeps its own id and has the
 * other one as its place id. So an id still means one disk, and a place is taken only once.
 *
 * Only one change is in progress at a time: it is proposed and committed, and when voters change,
 * the joint configuration is left again. Before a configuration with a second member is proposed,
 * this node durably records that the group is one of several.
 */
#include "replica/node/autopilot.h"
#include "replica/node/replica/replica_internal.h"
#include "state/kv/keys.h"

#include <inttypes.h>
#include <stdio.h>

enum { INFO_FORMAT = 1, CONFIG_BYTES_MAX = 64 << 10 };
enum { STEP_QUEUED, STEP_PROPOSED };

static const uint64_t autopilot_pace_ns = UINT64_C(200000000);
static const uint64_t silent_after_ns = UINT64_C(2000000000);
static const uint64_t change_wait_ns = UINT64_C(30000000000);

/* --- info --- */

static void put_text(struct buf *out, const char *text)
{
    struct str s = str_from(text);
    buf_varint(out, s.size);
    buf_str(out, s);
}

struct str replica__info_encode(const struct replica_member *member, struct buf *out)
{
    buf_byte(out, INFO_FORMAT);
    put_text(out, member->name);
    put_text(out, member->peer_address);
    put_text(out, member->api_address);
    bool has_more = member->place_id != 0 || member->former_address[0] != '\0';
    if (member->wish != NODE_WISH_NONE || has_more)
        buf_byte(out, (char)member->wish);
    if (has_more) {
        buf_varint(out, member->place_id);
        put_text(out, member->former_address);
    }
    return buf_view(out);
}

static bool take_text(struct cursor *in, char *out, size_t capacity)
{
    uint64_t size = cursor_varint(in);
    struct str text = cursor_bytes(in, size);
    if (in->failed || text.size >= capacity)
        return false;
    memcpy(out, text.data, text.size);
    out[text.size] = '\0';
    return true;
}

bool replica__member_of(const struct raft_member *member, struct replica_member *out)
{
    struct cursor in = cursor_of(member->info);
    *out = (struct replica_member){.id = member->id, .roles = member->roles};
    if (member->info.size == 0)
        return true;
    if (cursor_u8(&in) != INFO_FORMAT || !take_text(&in, out->name, sizeof(out->name)) ||
        !take_text(&in, out->peer_address, sizeof(out->peer_address)) ||
        !take_text(&in, out->api_address, sizeof(out->api_address)))
        return false;
    out->wish = cursor_left(&in) == 0 ? (uint8_t)NODE_WISH_NONE : cursor_u8(&in);
    if (cursor_left(&in) == 0)
        return true;
    out->place_id = cursor_varint(&in);
    return take_text(&in, out->former_address, sizeof(out->former_address));
}

static void copy_text(char *out, size_t capacity, struct str text)
{
    size_t size = text.size < capacity ? text.size : capacity - 1;
    if (size > 0)
        memcpy(out, text.data, size);
    out[size] = '\0';
}

/* The address at which other nodes reach this node, from its settings. */
static struct str own_address(const struct replica *replica)
{
    const struct node_options *options = &replica->options.node;
    return options->peer_address.size > 0 ? options->peer_address : options->peer_listen;
}

static void describe_self(const struct replica *replica, struct replica_member *out)
{
    const struct node_options *options = &replica->options.node;
    struct str address = own_address(replica);
    *out = (struct replica_member){.id = replica->identity.node_id, .roles = RAFT_VOTER};
    copy_text(out->name, sizeof(out->name), options->name);
    copy_text(out->peer_address, sizeof(out->peer_address), address);
    copy_text(out->api_address, sizeof(out->api_address), options->api_address);
}

static bool find_at(const struct replica *replica, struct str address, struct replica_member *out)
{
    const struct raft_config *config = raft_config_now(replica->raft);
    for (size_t i = 0; i < config->count && address.size > 0; i++)
        if (replica__member_of(&config->members[i], out) && str_is(address, out->peer_address))
            return true;
    return false;
}

/* The unstarted member whose place a fresh node may take. */
static bool find_place(const struct replica *replica, const struct replica_member *fresh,
                       struct replica_member *out)
{
    return find_at(replica, str_from(fresh->peer_address), out) && replica_member_is_unstarted(out);
}

/* The id of the member that has taken the place `id`, else `id` itself. */
static uint64_t holder_of(const struct replica *replica, uint64_t id)
{
    const struct raft_config *config = raft_config_now(replica->raft);
    struct replica_member member;
    for (size_t i = 0; i < config->count && id != 0; i++)
        if (replica__member_of(&config->members[i], &member) && member.place_id == id)
            return member.id;
    return id;
}

/* --- the row of members --- */

status replica__members_payload(struct replica *replica, struct str config, struct arena *arena,
                                struct diag *diag, struct str *out)
{
    struct kv_batch *batch;
    struct buf payload;
    struct key key = key_cluster(STR("members"));
    TRY(kv_batch_create(arena, NULL, diag, &batch));
    TRY(kv_put(batch, key_str(&key), config, diag));
    buf_init(&payload, arena, CONFIG_BYTES_MAX);
    kv_payload_encode(batch, replica__meta(replica).stamp, NULL, &payload);
    TRY(buf_finish(&payload, "the row of members", diag));
    *out = buf_view(&payload);
    return OK;
}

status replica__members_read(struct replica *replica, struct arena *arena, struct diag *diag,
                             struct str *out_config, bool *out_found)
{
    struct kv_snapshot *snapshot;
    struct key key = key_cluster(STR("members"));
    struct str value;
    TRY(replica__snapshot(replica, REPLICA_USE_CORE, diag, &snapshot));
    status result = kv_get(&snapshot->reader, key_str(&key), diag, &value, out_found);
    if (is_ok(result) && *out_found) {
        *out_config = arena_copy(arena, value);
        if (out_config->data == NULL)
            result = NO_MEMORY(diag);
    }
    kv_snapshot_close(snapshot);
    return result;
}

status replica__config_initial(struct replica *replica, struct arena *arena, struct diag *diag,
                               struct raft_config *out)
{
    struct replica_member self;
    struct buf info;
    out->count = 0;
    if (replica->identity.joined)
        return OK;
    describe_self(replica, &self);
    buf_init(&info, arena, RAFT_MEMBER_INFO_MAX);
    return raft_config_set(out, self.id, RAFT_VOTER, replica__info_encode(&self, &info), diag);
}

/* --- telling the host --- */

size_t replica_members(const struct replica *replica, struct replica_member *out, size_t capacity)
{
    size_t count = 0;
    if (replica->raft == NULL)
        return 0;
    const struct raft_config *config = raft_config_now(replica->raft);
    for (size_t i = 0; i < config->count && count < capacity; i++)
        if (replica__member_of(&config->members[i], &out[count]))
            count++;
    return count;
}

/* Tells the host which nodes to connect to: the members, and nodes that a change wants to add but
 * that are not known yet. */
static void tell_members(struct replica *replica)
{
    enum { CAPACITY = RAFT_MEMBERS_MAX + REPLICA_CHANGES_MAX };
    struct replica_member *all = ARENA_ARRAY(&replica->scratch, struct replica_member, CAPACITY);
    size_t count = all == NULL ? 0 : replica_members(replica, all, RAFT_MEMBERS_MAX);
    for (const struct node_change *change = replica->changes;
         all != NULL && change != NULL && count < CAPACITY; change = change->next) {
        if (change->kind != NODE_ADD_LEARNER || change->step != STEP_QUEUED)
            continue;
        struct replica_member *wanted = &all[count++];
        *wanted = (struct replica_member){.id = change->id};
        copy_text(wanted->name, sizeof(wanted->name), change->name);
        copy_text(wanted->peer_address, sizeof(wanted->peer_address), change->peer_address);
    }
    if (all != NULL)
        replica->host->ops->members(replica->host, all, count);
    arena_reset(&replica->scratch);
}

void replica__config_changed(struct replica *replica)
{
    tell_members(replica);
    LOG(replica->log, INFO, "raft.members.changed", "the membership in force changed",
        U64("index", raft_config_index(replica->raft)),
        U64("members", raft_config_now(replica->raft)->count),
        FLAG("joint", raft_config_is_joint(raft_config_now(replica->raft))));
}

/* --- proposing --- */

static status note_grouped(struct replica *replica, struct diag *diag)
{
    if (replica->identity.grouped)
        return OK;
    replica->identity.grouped = true;
    status result = replica__identity_write(replica, diag);
    if (!is_ok(result))
        replica->identity.grouped = false;
    return result;
}

static status propose_encoded(struct replica *replica, const struct raft_config *next,
                              struct diag *diag)
{
    struct buf payload;
    struct str copy;
    buf_init(&payload, &replica->scratch, CONFIG_BYTES_MAX);
    raft_config_encode(next, &payload);
    status result = buf_finish(&payload, "a membership", diag);
    if (is_ok(result) && !replica__payload_copy(buf_view(&payload), &copy))
        result = NO_MEMORY(diag);
    arena_reset(&replica->scratch);
    TRY(result);
    struct raft_entry entry = {
        .index = raft_last_index(replica->raft) + 1, .kind = RAFT_ENTRY_CONFIG, .payload = copy};
    struct raft_event event = {
        .type = RAFT_EVENT_PROPOSE_CONFIG, .entries = &entry, .entry_count = 1, .config = next};
    diag_reset(&replica->diag);
    result = replica__step(replica, &event);
    if (!is_ok(result) && diag != NULL)
        *diag = replica->diag;
    replica__payloads_settle(replica, &entry, 1);
    return result;
}

static status propose(struct replica *replica, const struct raft_config *target, struct diag *diag)
{
    struct raft_config next;
    TRY(raft_config_enter(raft_config_now(replica->raft), target, diag, &next));
    if (next.count > 1)
        TRY(note_grouped(replica, diag));
    return propose_encoded(replica, &next, diag);
}

/* Proposes a configuration in which the member has these roles, addresses and this wish. The
 * unstarted member whose place it has is not in it. */
static status propose_member(struct replica *replica, const struct replica_member *member,
                             struct diag *diag)
{
    struct raft_config target = *raft_config_now(replica->raft);
    struct buf info;
    struct arena arena;
    arena_init(&arena, allocator_heap(), 1 << 16);
    buf_init(&info, &arena, RAFT_MEMBER_INFO_MAX);
    struct str text = replica__info_encode(member, &info);
    status result = buf_finish(&info, "a member's addresses", diag);
    raft_config_remove(&target, member->place_id);
    if (is_ok(result))
        result = raft_config_set(&target, member->id, member->roles, text, diag);
    if (is_ok(result))
        result = propose(replica, &target, diag);
    arena_deinit(&arena);
    return result;
}

static status propose_learner(struct replica *replica, const struct replica_member *member,
                              struct diag *diag)
{
    struct replica_member learner = *member;
    learner.roles = RAFT_LEARNER;
    return propose_member(replica, &learner, diag);
}

static status propose_voter(struct replica *replica, uint64_t id, struct diag *diag)
{
    const struct raft_config *config = raft_config_now(replica->raft);
    const struct raft_member *member = raft_config_find(config, id);
    struct replica_member voter;
    if (member == NULL)
        return FAIL(diag, NOT_FOUND, "node %016" PRIx64 " is not a member", id);
    if ((member->roles & RAFT_VOTER) != 0)
        return FAIL(diag, ALREADY_EXISTS, "node %016" PRIx64 " is a voter already", id);
    if (!replica__member_of(member, &voter))
        return FAIL(diag, CORRUPT, "what is known of node %" PRIx64 " cannot be read", id);
    voter.roles = RAFT_VOTER;
    voter.wish = NODE_WISH_NONE;
    return propose_member(replica, &voter, diag);
}

/* Refuses a configuration whose reachable voters are no majority: the group could never leave
 * it. */
static status check_living(const struct replica *replica, const struct raft_config *target,
                           struct diag *diag)
{
    size_t voters = 0;
    size_t living = 0;
    for (size_t i = 0; i < target->count; i++) {
        const struct raft_member *member = &target->members[i];
        struct raft_progress progress;
        if ((member->roles & RAFT_VOTER) == 0)
            continue;
        voters++;
        if (raft_progress_of(replica->raft, member->id, &progress) && progress.recently_active)
            living++;
    }
    if (voters == 0)
        return FAIL(diag, INVALID, "the last voter cannot be removed: a cluster needs one");
    if (living > voters / 2)
        return OK;
    return FAIL(
        diag, UNAVAILABLE,
        "of the %zu voters that would be left only %zu can be reached, too few to continue; "
        "bring the others back, or remove those that are dead first",
        voters, living);
}

static status propose_removal(struct replica *replica, uint64_t id, struct diag *diag)
{
    struct raft_config target = *raft_config_now(replica->raft);
    if (raft_config_find(&target, id) == NULL)
        return FAIL(diag, NOT_FOUND, "node %016" PRIx64 " is not a member", id);
    raft_config_remove(&target, id);
    TRY(check_living(replica, &target, diag));
    return propose(replica, &target, diag);
}

/* --- changes that were asked for --- */

static void finish(struct replica *replica, struct node_change *change, status result)
{
    struct node_change **at = &replica->changes;
    while (*at != change)
        at = &(*at)->next;
    *at = change->next;
    change->done(change, result);
}

/* A name, or an id as text, means the member that has it when the change arrives, not when its turn
 * comes. Only this node knows the members at that moment. */
static status find_meant(const struct replica *replica, struct node_change *change)
{
    const struct raft_config *config = raft_config_now(replica->raft);
    struct replica_member member;
    char id[17];
    for (size_t i = 0; i < config->count && change->id == 0; i++) {
        (void)snprintf(id, sizeof(id), "%016" PRIx64, config->members[i].id);
        bool has_info = replica__member_of(&config->members[i], &member);
        if (str_is(change->name, id) || (has_info && str_is(change->name, member.name)))
            change->id = config->members[i].id;
    }
    if (change->id != 0)
        return OK;
    if (replica->leading_term == 0)
        return FAIL(change->diag, NOT_LEADER, "this node is not the leader");
    return FAIL(change->diag, NOT_FOUND, "no member of the cluster has the name or id \"%.*s\"",
                STR_ARG(change->name));
}

static status accept_change(const struct replica *replica, struct node_change *change,
                            size_t waiting)
{
    bool adds = change->kind == NODE_ADD_LEARNER || change->kind == NODE_RESERVE;
    bool by_text = !adds && change->id == 0 && change->name.data != NULL;
    if (waiting >= REPLICA_CHANGES_MAX)
        return FAIL(change->diag, EXHAUSTED, "too many changes are waiting");
    return by_text && replica->raft != NULL ? find_meant(replica, change) : OK;
}

void replica_change(struct replica *replica, struct node_change *change)
{
    struct node_change **at = &replica->changes;
    size_t count = 0;
    for (; *at != NULL; at = &(*at)->next)
        count++;
    change->next = NULL;
    change->step = STEP_QUEUED;
    if (change->deadline_ns == 0)
        change->deadline_ns = replica__now(replica) + change_wait_ns;
    status accepted = accept_change(replica, change, count);
    if (!is_ok(accepted)) {
        change->done(change, accepted);
        return;
    }
    if (change->kind == NODE_TRANSFER)
        at = &replica->changes; /* a node that wants to leave does not wait for other changes */
    change->next = *at;
    *at = change;
    if (change->kind == NODE_ADD_LEARNER && replica->raft != NULL)
        tell_members(replica);
}

static const struct replica_peer *find_fresh(const struct replica *replica,
                                             const struct node_change *change)
{
    for (size_t i = 0; i < replica->peer_count; i++) {
        const struct replica_peer *peer = &replica->peers[i];
        bool by_id = change->id != 0 && peer->id == change->id;
        bool by_name =
            change->id == 0 && change->name.size > 0 && str_is(change->name, peer->member.name);
        if (peer->is_fresh && !replica__is_shut_out(replica, peer) && (by_id || by_name))
            return peer;
    }
    return NULL;
}

static bool is_member_by_name(const struct replica *replica, struct str name)
{
    const struct raft_config *config = raft_config_now(replica->raft);
    struct replica_member member;
    for (size_t i = 0; i < config->count && name.size > 0; i++)
        if (replica__member_of(&config->members[i], &member) && str_is(name, member.name))
            return true;
    return false;
}

static status begin_add(struct replica *replica, struct node_change *change)
{
    const struct replica_peer *peer = find_fresh(replica, change);
    if (change->id != 0 && raft_config_find(raft_config_now(replica->raft), change->id) != NULL)
        return FAIL(change->diag, ALREADY_EXISTS, "the node is a member already");
    if (change->id == 0 && is_member_by_name(replica, change->name))
        return FAIL(change->diag, ALREADY_EXISTS, "a node of that name is a member already");
    if (peer == NULL && replica__find_shut_out(replica, change->id, change->name) != NULL)
        return FAIL(
            change->diag, UNSUPPORTED,
            "that node's program is too old for this cluster: start it with tarn " TARN_VERSION);
    if (peer == NULL)
        return FAIL(change->diag, EXHAUSTED,
                    "no node of that name that waits for a cluster has been reached yet; check its "
                    "address, and that it uses TLS between nodes exactly if the cluster does");
    struct replica_member member = peer->member;
    struct replica_member place;
    if (change->peer_address.size > 0)
        copy_text(member.peer_address, sizeof(member.peer_address), change->peer_address);
    if (change->api_address.size > 0)
        copy_text(member.api_address, sizeof(member.api_address), change->api_address);
    member.wish = (uint8_t)change->wish;
    if (find_place(replica, &member, &place))
        member.place_id = place.id;
    return propose_learner(replica, &member, change->diag);
}

static status check_address(const struct replica *replica, const struct node_change *change)
{
    struct replica_member other;
    if (change->peer_address.size == 0 || change->peer_address.size >= REPLICA_ADDRESS_MAX)
        return FAIL(change->diag, INVALID, "a member needs an address of at most 255 bytes");
    if (find_at(replica, change->peer_address, &other) && other.id != change->id)
        return FAIL(change->diag, ALREADY_EXISTS, "another member has that address");
    return OK;
}

static status begin_reserve(struct replica *replica, struct node_change *change)
{
    struct replica_member place = {.wish = (uint8_t)change->wish};
    change->id = (prng_u64(&replica->prng) >> 1 | 2) & ~UINT64_C(1); /* those of nodes are odd */
    TRY(check_address(replica, change));
    place.id = place.place_id = change->id;
    copy_text(place.peer_address, sizeof(place.peer_address), change->peer_address);
    return propose_learner(replica, &place, change->diag);
}

static status begin_move(struct replica *replica, const struct node_change *change)
{
    const struct raft_member *found = raft_config_find(raft_config_now(replica->raft), change->id);
    struct replica_member member;
    if (found == NULL || !replica__member_of(found, &member))
        return FAIL(change->diag, NOT_FOUND, "node %016" PRIx64 " is not a member", change->id);
    TRY(check_address(replica, change));
    if (member.former_address[0] == '\0' && !replica_member_is_unstarted(&member))
        memcpy(member.former_address, member.peer_address, sizeof(member.former_address));
    if (str_is(change->peer_address, member.former_address))
        member.former_address[0] = '\0';
    copy_text(member.peer_address, sizeof(member.peer_address), change->peer_address);
    return propose_member(replica, &member, change->diag);
}

static status begin_transfer(struct replica *replica, struct node_change *change)
{
    struct raft_event event = {.type = RAFT_EVENT_TRANSFER, .peer = change->id};
    diag_reset(&replica->diag);
    status result = replica__step(replica, &event);
    if (!is_ok(result) && change->diag != NULL)
        *change->diag = replica->diag;
    return result;
}

static status begin(struct replica *replica, struct node_change *change)
{
    if (change->diag != NULL)
        diag_reset(change->diag);
    change->id = holder_of(replica, change->id);
    switch (change->kind) {
    case NODE_ADD_LEARNER: return begin_add(replica, change);
    case NODE_PROMOTE: return propose_voter(replica, change->id, change->diag);
    case NODE_REMOVE: return propose_removal(replica, change->id, change->diag);
    case NODE_TRANSFER: return begin_transfer(replica, change);
    case NODE_RESERVE: return begin_reserve(replica, change);
    case NODE_MOVE: return begin_move(replica, change);
    case NODE_UPGRADE: return replica__version_order(replica, change->diag);
    }
    return FAIL(change->diag, INVALID, "unknown change of the membership");
}

static bool is_reached(const struct replica *replica, const struct node_change *change)
{
    const struct raft *raft = replica->raft;
    uint64_t leader = raft_leader(raft);
    if (change->kind == NODE_UPGRADE)
        return replica->version >= replica__understood(replica);
    if (change->kind == NODE_TRANSFER)
        return leader != 0 &&
               (change->id == 0 ? leader != replica->identity.node_id : leader == change->id);
    return change->step == STEP_PROPOSED && raft_config_committed(raft) &&
           !raft_config_is_joint(raft_config_now(raft)) &&
           (replica->leading_term == change->term ||
            (change->kind == NODE_REMOVE &&
             raft_config_find(raft_config_now(raft), change->id) == NULL));
}

/* The failure of a change. If it was proposed, it may still happen. */
static status given_up(struct node_change *change, int32_t code, const char *why)
{
    if (change->step == STEP_PROPOSED && change->kind != NODE_TRANSFER)
        return FAIL(change->diag, COMMIT_UNKNOWN,
                    "%s; the change was proposed and may still happen", why);
    return diag_fail(change->diag, code, __FILE__, __LINE__, "%s", why);
}

/* A busy heir may miss its election; then the transfer begins again. */
static bool has_to_begin_again(const struct replica *replica, const struct node_change *change)
{
    return change->kind == NODE_TRANSFER && change->step == STEP_PROPOSED &&
           replica->leading_term != 0 && !raft_is_transferring(replica->raft);
}

static void advance(struct replica *replica, struct node_change *change)
{
    if (has_to_begin_again(replica, change))
        change->step = STEP_QUEUED;
    if (change->step == STEP_QUEUED && replica->leading_term != 0) {
        change->term = replica->leading_term;
        status result = begin(replica, change);
        if (is_ok(result)) {
            change->step = STEP_PROPOSED;
        } else if (result.code != STATUS_EXHAUSTED) {
            finish(replica, change, result);
            return;
        }
    }
    if (is_reached(replica, change)) {
        finish(replica, change, OK);
        return;
    }
    /* A transfer that has begun ends with another leader, who may not be known yet. */
    bool waits = change->kind == NODE_TRANSFER && change->step == STEP_PROPOSED &&
                 change->deadline_ns > replica->now_ns;
    if (!waits && (replica->leading_term == 0 || replica->leading_term != change->term))
        finish(replica, change,
               given_up(change, STATUS_NOT_LEADER, "this node is not the leader any more"));
    else if (change->deadline_ns <= replica->now_ns)
        finish(replica, change,
               given_up(change, STATUS_UNAVAILABLE, "the change was not possible in time"));
}

/* --- on its own --- */

static void view_member(struct replica *replica, const struct raft_member *member,
                        struct autopilot_member *out)
{
    struct replica_member known;
    struct raft_progress progress = {.state = RAFT_PROBE};
    const struct replica_peer *peer = replica__peer(replica, member->id, false);
    bool has_info = replica__member_of(member, &known);
    (void)raft_progress_of(replica->raft, member->id, &progress);
    uint64_t heard = u64_max(progress.last_heard_ns, replica->leading_since_ns);
    *out = (struct autopilot_member){
        .id = member->id,
        .is_voter = (member->roles & RAFT_VOTER) != 0,
        .is_self = member->id == replica->identity.node_id,
        .is_connected = peer != NULL && peer->connected && !replica__is_shut_out(replica, peer),
        .is_caught_up = progress.state == RAFT_REPLICATE &&
                        progress.match + 64 >= raft_commit_index(replica->raft),
        .is_listed = has_info && form_is_listed(&replica->form, known.name),
        .wants_vote = has_info && known.wish == NODE_WISH_VOTER,
        .stays_learner = has_info && known.wish == NODE_WISH_LEARNER,
        .silent_ns = replica->now_ns > heard ? replica->now_ns - heard : 0};
    if (has_info)
        copy_text(out->name, sizeof(out->name), str_from(known.name));
}

static void fill_view(struct replica *replica, struct autopilot_view *view)
{
    const struct raft_config *config = raft_config_now(replica->raft);
    view->is_settled = raft_config_committed(replica->raft) && !raft_config_is_joint(config);
    view->silent_after_ns = silent_after_ns;
    view->dead_after_ns = replica->options.node.dead_after_ns;
    for (size_t i = 0; i < config->count; i++)
        view_member(replica, &config->members[i], &view->members[view->member_count++]);
    for (size_t i = 0; i < replica->peer_count; i++) {
        const struct replica_peer *peer = &replica->peers[i];
        struct replica_member place;
        bool has_place = peer->is_fresh && find_place(replica, &peer->member, &place);
        if (!peer->is_fresh || (has_place && peer->is_away) ||
            replica__is_shut_out(replica, peer) || view->fresh_count == AUTOPILOT_FRESH_MAX)
            continue;
        struct autopilot_fresh *fresh = &view->fresh[view->fresh_count++];
        fresh->id = peer->id;
        fresh->is_listed = peer->is_listed;
        fresh->has_place = has_place;
        copy_text(fresh->name, sizeof(fresh->name), str_from(peer->member.name));
    }
}

/* A node that replaces a permanent learner becomes a permanent learner, too. */
static uint8_t wish_of_namesake(const struct replica *replica, const char *name)
{
    const struct raft_config *config = raft_config_now(replica->raft);
    struct replica_member member;
    for (size_t i = 0; i < config->count; i++)
        if (replica__member_of(&config->members[i], &member) && strcmp(member.name, name) == 0)
            return member.wish;
    return NODE_WISH_NONE;
}

static status add_by_itself(struct replica *replica, const struct replica_peer *peer,
                            struct diag *diag)
{
    struct replica_member member = peer->member;
    struct replica_member place;
    bool has_place = find_place(replica, &member, &place);
    member.wish = has_place ? place.wish : wish_of_namesake(replica, member.name);
    member.place_id = has_place ? place.id : 0;
    return propose_learner(replica, &member, diag);
}

/* No loss is reported for a fresh node after this node has stopped dialing it. So it may be long
 * gone, and must not get a place that was reserved for its successor. */
static void check_candidates(struct replica *replica)
{
    for (size_t i = 0; i < replica->peer_count; i++) {
        struct replica_peer *peer = &replica->peers[i];
        struct replica_member place;
        if (!peer->is_fresh || !find_place(replica, &peer->member, &place))
            continue;
        peer->is_away = !replica__condition_tell(replica, peer->id);
        if (peer->was_turned_away || !is_member_by_name(replica, str_from(peer->member.name)))
            continue;
        peer->was_turned_away = true;
        LOG(replica->log, WARN, "cluster.name.taken",
            "a new node has the name of a member; it cannot join while that member runs",
            CSTR("name", peer->member.name), CSTR("peer_address", place.peer_address));
    }
}

static void carry_out(struct replica *replica, struct autopilot_step step)
{
    struct diag diag = {0};
    const struct replica_peer *peer = replica__peer(replica, step.id, false);
    status result = OK;
    if (step.kind == AUTOPILOT_ADD && peer != NULL)
        result = add_by_itself(replica, peer, &diag);
    else if (step.kind == AUTOPILOT_PROMOTE)
        result = propose_voter(replica, step.id, &diag);
    else if (step.kind == AUTOPILOT_REMOVE)
        result = propose_removal(replica, step.id, &diag);
    if (step.kind != AUTOPILOT_NOTHING)
        LOG(replica->log, INFO, "autopilot.step", "the membership is being changed",
            NODE_ID("node", step.id), I64("kind", (int64_t)step.kind),
            FLAG("accepted", is_ok(result)),
            CSTR("why", is_ok(result) ? "" : diag_message(&diag, result.code)));
}

/* --- this node's own place --- */

bool replica__is_joining(const struct replica *replica)
{
    const struct raft_config *config = raft_config_now(replica->raft);
    const struct raft_member *own = raft_config_find(config, replica->identity.node_id);
    struct replica_member self;
    struct replica_member other;
    bool has_namesake = false;
    if (own == NULL || !replica__member_of(own, &self))
        return true;
    for (size_t i = 0; i < config->count && self.name[0] != '\0'; i++)
        has_namesake = has_namesake || (config->members[i].id != self.id &&
                                        replica__member_of(&config->members[i], &other) &&
                                        strcmp(self.name, other.name) == 0);
    bool is_to_vote = self.wish == NODE_WISH_VOTER ||
                      (self.wish == NODE_WISH_NONE && form_is_listed(&replica->form, self.name));
    bool votes = (self.roles & RAFT_VOTER) != 0 &&
                 (!raft_config_is_joint(config) || (self.roles & RAFT_VOTER_BEFORE) != 0);
    return has_namesake || (is_to_vote && !votes) || replica__standing(replica, self.id).is_behind;
}

/* --- addresses --- */

/* A moved member that still reports its former address does not undo the move. */
static void take_reported(struct replica_member *member, struct str address)
{
    if (address.size == 0 || str_is(address, member->former_address))
        return;
    copy_text(member->peer_address, sizeof(member->peer_address), address);
    member->former_address[0] = '\0';
}

/* The addresses that a member reports; for this node, those of its settings. False: there are
 * none. */
static bool said_by(struct replica *replica, const struct replica_member *known,
                    struct replica_member *out)
{
    const struct node_options *options = &replica->options.node;
    const struct replica_peer *peer = replica__peer(replica, known->id, false);
    *out = *known;
    if (known->id == replica->identity.node_id) {
        struct str address = own_address(replica);
        if (!str_ends(address, STR(":0"))) /* any port: others know it */
            take_reported(out, address);
        if (options->api_address.size > 0)
            copy_text(out->api_address, sizeof(out->api_address), options->api_address);
        return str_is(options->name, known->name);
    }
    if (peer == NULL || peer->is_fresh || !peer->connected || peer->member.id != known->id ||
        strcmp(peer->member.name, known->name) != 0)
        return false;
    take_reported(out, str_from(peer->member.peer_address));
    if (peer->member.api_address[0] != '\0')
        copy_text(out->api_address, sizeof(out->api_address), str_from(peer->member.api_address));
    return true;
}

static bool has_moved(const struct replica_member *known, const struct replica_member *said)
{
    return strcmp(known->peer_address, said->peer_address) != 0 ||
           strcmp(known->former_address, said->former_address) != 0 ||
           strcmp(known->api_address, said->api_address) != 0;
}

/* Proposes new addresses for the first member that has moved; its roles stay. */
static void follow_moved_member(struct replica *replica)
{
    const struct raft_config *config = raft_config_now(replica->raft);
    struct replica_member known;
    struct replica_member said;
    for (size_t i = 0; i < config->count; i++) {
        struct diag diag = {0};
        if (!replica__member_of(&config->members[i], &known) || !said_by(replica, &known, &said) ||
            !has_moved(&known, &said))
            continue;
        status result = propose_member(replica, &said, &diag);
        LOG(replica->log, INFO, "cluster.member.moved", "a member has other addresses now",
            CSTR("name", said.name), CSTR("peer_address", said.peer_address),
            CSTR("api_address", said.api_address), FLAG("accepted", is_ok(result)),
            CSTR("why", is_ok(result) ? "" : diag_message(&diag, result.code)));
        return;
    }
}

static void run_autopilot(struct replica *replica, uint64_t *deadline_ns)
{
    if (replica->now_ns >= replica->autopilot_ns) {
        check_candidates(replica);
        struct autopilot_view *view = ARENA_NEW(&replica->scratch, struct autopilot_view);
        struct autopilot_step step = {AUTOPILOT_NOTHING, 0};
        if (view != NULL) {
            fill_view(replica, view);
            step = autopilot_next(view);
            if (step.kind == AUTOPILOT_NOTHING && view->is_settled)
                follow_moved_member(replica);
        }
        arena_reset(&replica->scratch);
        replica->autopilot_ns = replica->now_ns + autopilot_pace_ns;
        carry_out(replica, step);
    }
    *deadline_ns = u64_min(*deadline_ns, replica->autopilot_ns);
}

void replica__changes_round(struct replica *replica, uint64_t *deadline_ns)
{
    struct node_change *change = replica->changes;
    bool alone = replica->options.node.peer_listen.size == 0;
    if (change != NULL)
        advance(replica, change);
    else if (!alone && raft_is_ready(replica->raft))
        run_autopilot(replica, deadline_ns);
    if (replica->changes != NULL)
        *deadline_ns = u64_min(*deadline_ns, replica->now_ns + replica->options.node.heartbeat_ns);
}

void replica__changes_refuse(struct replica *replica, int32_t code, const char *why)
{
    while (replica->changes != NULL)
        finish(replica, replica->changes, given_up(replica->changes, code, why));
}
