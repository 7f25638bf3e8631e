/* SPDX-License-Identifier: Apache-2.0 */
/*
 * process_metrics.c - reads getrusage, /proc and /sys; what cannot be read stays unchanged.
 */
#include "io/net/process_metrics.h"

#include "io/env/env.h"

#include <dirent.h>
#include <limits.h>
#include <stdio.h>
#include <sys/resource.h>
#include <sys/statvfs.h>
#include <unistd.h>

static uint64_t ns_of(const struct timeval *time)
{
    return (uint64_t)time->tv_sec * 1000000000 + (uint64_t)time->tv_usec * 1000;
}

static void set(struct metrics *metrics, enum metric_id id, uint64_t value)
{
    metric_set(metrics, id, metric_labels(0, 0, 0), (int64_t)value);
}

static size_t read_file(const char *path, char *out, size_t size)
{
    FILE *file = fopen(path, "re");
    size_t n = 0;
    if (file != NULL) {
        n = fread(out, 1, size - 1, file);
        (void)fclose(file);
    }
    out[n] = '\0';
    return n;
}

/* The n-th (from 0) field of space-separated numbers, without its fraction. */
static bool field_of(struct str text, size_t n, uint64_t *out)
{
    struct str field;
    struct str whole;
    for (size_t i = 0; i <= n; i++) {
        if (!str_split(&text, ' ', &field))
            return false;
    }
    return str_split(&field, '.', &whole) && str_to_u64(whole, out);
}

/* Resident bytes, and those of them that are pages of files. */
static bool read_memory(uint64_t *out_resident, uint64_t *out_mapped)
{
    char text[128];
    uint64_t page = (uint64_t)sysconf(_SC_PAGESIZE);
    struct str statm = {text, read_file("/proc/self/statm", text, sizeof(text))};
    if (!field_of(statm, 1, out_resident) || !field_of(statm, 2, out_mapped) ||
        *out_mapped > *out_resident)
        return false;
    *out_resident *= page;
    *out_mapped *= page;
    return true;
}

static void refresh_memory(struct metrics *metrics)
{
    uint64_t resident;
    uint64_t mapped;
    if (!read_memory(&resident, &mapped))
        return;
    set(metrics, METRIC_PROCESS_RESIDENT_MEMORY, resident);
    set(metrics, METRIC_PROCESS_MAPPED_MEMORY, mapped);
}

uint64_t process_own_memory(void)
{
    uint64_t resident;
    uint64_t mapped;
    return read_memory(&resident, &mapped) ? resident - mapped : 0;
}

/* --- limits of memory --- */

enum { LIMIT_MACHINE, LIMIT_CGROUP, LIMIT_ADDRESS_SPACE, LIMIT_DATA }; /* LABEL_MEMORY_LIMIT */
enum { CGROUP_DEPTH_MAX = 16 };

/* The number behind `name` at the start of a line, as in "MemTotal:  12 kB"; 0: there is none. */
static uint64_t named_number(struct str text, const char *name)
{
    struct str line;
    uint64_t number = 0;
    while (str_split(&text, '\n', &line)) {
        if (!str_starts(line, str_from(name)))
            continue;
        line = str_from_pos(line, strlen(name));
        while (line.size > 0 && line.data[0] == ' ')
            line = str_from_pos(line, 1);
        return field_of(line, 0, &number) ? number : 0;
    }
    return 0;
}

struct cgroup_version {
    const char *mount;
    const char *limit;
    const char *usage;
    const char *cache[2]; /* lines of memory.stat: what the kernel takes back before it kills */
};
static const struct cgroup_version version_1 = {"/sys/fs/cgroup/memory",
                                                "memory.limit_in_bytes",
                                                "memory.usage_in_bytes",
                                                {"total_active_file ", "total_inactive_file "}};
static const struct cgroup_version version_2 = {
    "/sys/fs/cgroup", "memory.max", "memory.current", {"active_file ", "inactive_file "}};

struct cgroup {
    const char *root;
    const struct cgroup_version *version;
    struct str path;
};

static uint64_t cgroup_number(const struct cgroup *group, const char *file, const char *name)
{
    char path[PATH_MAX];
    char text[4096];
    (void)snprintf(path, sizeof(path), "%s%s%.*s/%s", group->root, group->version->mount,
                   STR_ARG(group->path), file);
    return named_number((struct str){text, read_file(path, text, sizeof(text))}, name);
}

/* Without a limit, version 2 says "max" and version 1 a number near 2^63. */
static bool read_cgroup(const struct cgroup *group, struct process_memory *out)
{
    const struct cgroup_version *version = group->version;
    uint64_t limit = cgroup_number(group, version->limit, "");
    if (limit == 0 || limit >= UINT64_C(1) << 62)
        return false;
    uint64_t used = cgroup_number(group, version->usage, "");
    for (size_t i = 0; i < COUNTOF(version->cache); i++)
        used -= u64_min(used, cgroup_number(group, "memory.stat", version->cache[i]));
    *out = (struct process_memory){limit, u64_min(used, limit)};
    return true;
}

/* Lines are "ID:CONTROLLERS:PATH". Version 2 names no controllers, and has the memory unless
 * version 1 has it. */
static void find_cgroup(struct str lines, struct cgroup *group)
{
    struct str line;
    struct str controllers;
    struct str one;
    while (str_split(&lines, '\n', &line)) {
        if (!str_split(&line, ':', &one) || !str_split(&line, ':', &controllers))
            continue;
        if (controllers.size == 0 && group->version == NULL)
            *group = (struct cgroup){group->root, &version_2, line};
        while (str_split(&controllers, ',', &one))
            if (str_is(one, "memory"))
                *group = (struct cgroup){group->root, &version_1, line};
    }
}

/* In a container the path may not exist: its own group is mounted as the topmost one. */
bool process_cgroup_memory(const char *root, struct process_memory *out)
{
    char path[PATH_MAX];
    char text[4096];
    struct cgroup group = {.root = root};
    bool found = false;
    (void)snprintf(path, sizeof(path), "%s/proc/self/cgroup", root);
    find_cgroup((struct str){text, read_file(path, text, sizeof(text))}, &group);
    for (int depth = 0; group.version != NULL && depth < CGROUP_DEPTH_MAX; depth++) {
        struct process_memory one;
        if (read_cgroup(&group, &one) &&
            (!found || one.limit_bytes - one.used_bytes < out->limit_bytes - out->used_bytes)) {
            *out = one;
            found = true;
        }
        ptrdiff_t parent_end = str_rfind(group.path, '/');
        if (parent_end < 0)
            break;
        group.path.size = (size_t)parent_end;
    }
    return found;
}

/* `field`: of /proc/self/statm. That of the data also counts the first thread's stack. */
static struct process_memory read_rlimit(unsigned resource, size_t field)
{
    char text[128];
    struct rlimit limit;
    uint64_t pages = 0;
    if (getrlimit(resource, &limit) != 0 || limit.rlim_cur == RLIM_INFINITY ||
        !field_of((struct str){text, read_file("/proc/self/statm", text, sizeof(text))}, field,
                  &pages))
        return (struct process_memory){0, 0};
    return (struct process_memory){limit.rlim_cur, pages * (uint64_t)sysconf(_SC_PAGESIZE)};
}

static void refresh_limits(struct metrics *metrics)
{
    char text[256];
    struct str machine = {text, read_file("/proc/meminfo", text, sizeof(text))};
    uint64_t total = named_number(machine, "MemTotal:") * 1024;
    uint64_t available = named_number(machine, "MemAvailable:") * 1024;
    struct process_memory all[] = {[LIMIT_MACHINE] = {total, total - u64_min(total, available)},
                                   [LIMIT_ADDRESS_SPACE] = read_rlimit(RLIMIT_AS, 0),
                                   [LIMIT_DATA] = read_rlimit(RLIMIT_DATA, 5)};
    bool was_lifted = false;
    (void)process_cgroup_memory("", &all[LIMIT_CGROUP]);
    for (uint32_t i = 0; i < COUNTOF(all); i++) {
        struct metric_labels labels = metric_labels(i, 0, 0);
        if (all[i].limit_bytes != 0 || metric_read(metrics, METRIC_MEMORY_LIMIT, labels) == 0)
            continue;
        metric_set(metrics, METRIC_MEMORY_LIMIT, labels, 0);
        was_lifted = true;
    }
    if (was_lifted) {
        metric_forget(metrics, METRIC_MEMORY_LIMIT);
        metric_forget(metrics, METRIC_MEMORY_USED);
    }
    for (uint32_t i = 0; i < COUNTOF(all); i++) {
        struct metric_labels labels = metric_labels(i, 0, 0);
        if (all[i].limit_bytes == 0)
            continue;
        metric_set(metrics, METRIC_MEMORY_LIMIT, labels, (int64_t)all[i].limit_bytes);
        metric_set(metrics, METRIC_MEMORY_USED, labels, (int64_t)all[i].used_bytes);
    }
}

/* --- the rest --- */

void process_metrics_disk(struct metrics *metrics, struct str folder)
{
    char path[PATH_MAX];
    struct statvfs disk;
    (void)snprintf(path, sizeof(path), "%.*s", STR_ARG(folder));
    if (statvfs(path, &disk) != 0)
        return;
    set(metrics, METRIC_DISK_SIZE, (uint64_t)disk.f_blocks * disk.f_frsize);
    set(metrics, METRIC_DISK_FREE, (uint64_t)disk.f_bavail * disk.f_frsize);
}

static void refresh_descriptors(struct metrics *metrics)
{
    struct rlimit limit;
    uint64_t count = 0;
    DIR *dir = opendir("/proc/self/fd");
    if (dir != NULL) {
        while (readdir(dir) != NULL)
            count++;
        (void)closedir(dir);
        set(metrics, METRIC_PROCESS_OPEN_FDS, count - 3); /* . and .. and the folder itself */
    }
    if (getrlimit(RLIMIT_NOFILE, &limit) == 0)
        set(metrics, METRIC_PROCESS_MAX_FDS, limit.rlim_cur);
}

/*
 * Field 22 of stat: clock ticks from boot to the start. The name in field 2 may hold spaces, so
 * counting begins after its parenthesis.
 */
static void refresh_start(struct metrics *metrics)
{
    char text[1024];
    uint64_t up_s;
    uint64_t ticks;
    struct str uptime = {text, read_file("/proc/uptime", text, sizeof(text))};
    if (!field_of(uptime, 0, &up_s))
        return;
    uint64_t boot_ns = env_linux()->ops->wall_ns(env_linux()) - up_s * 1000000000;
    struct str stat = {text, read_file("/proc/self/stat", text, sizeof(text))};
    ptrdiff_t name_end = str_rfind(stat, ')');
    if (name_end < 0 || !field_of(str_from_pos(stat, (size_t)name_end + 2), 19, &ticks))
        return;
    set(metrics, METRIC_PROCESS_START_TIME,
        boot_ns + ticks * (1000000000 / (uint64_t)sysconf(_SC_CLK_TCK)));
}

void process_metrics_refresh(struct metrics *metrics, void *context)
{
    struct rusage usage;
    (void)context;
    if (getrusage(RUSAGE_SELF, &usage) == 0)
        set(metrics, METRIC_PROCESS_CPU, ns_of(&usage.ru_utime) + ns_of(&usage.ru_stime));
    refresh_memory(metrics);
    if (metrics != NULL)
        refresh_limits(metrics);
    refresh_descriptors(metrics);
    refresh_start(metrics);
}
