/* SPDX-License-Identifier: Apache-2.0 */
/*
 * gpus.c - chooses a set of a machine's GPUs by the links between them.
 *
 * Sixteen GPUs can be divided into sets of four in 2.6 million ways. But the best division of a
 * subset does not depend on what was taken before, so each subset is divided once.
 */
#include "state/jobs/gpus.h"

enum { DIRECT_POINTS = 100, PATH_POINTS = 10 };
static const char *const path_names[GPU_PATHS] = {"SYS", "NODE", "PHB", "PXB", "PIX"};

const char *gpu_path_name(enum gpu_path path)
{
    return path_names[path];
}

/* --- as JSON --- */

static bool read_pair(const struct json *direct, const struct json *path, bool is_self,
                      uint8_t *out_direct, uint8_t *out_path)
{
    uint64_t number = 0;
    struct str name;
    if (!json_as_u64(direct, &number) || number > GPUS_DIRECT_MAX || !json_as_str(path, &name))
        return false;
    *out_direct = (uint8_t)number;
    while (!is_self && *out_path < GPU_PATHS && !str_is(name, path_names[*out_path]))
        ++*out_path;
    return *out_path < GPU_PATHS;
}

status gpu_links_read(const struct json *topology, struct arena *arena, struct diag *diag,
                      struct gpu_links *out)
{
    const struct json *links = json_get(topology, "links"), *ways = json_get(topology, "paths");
    size_t count = json_size(json_get(topology, "gpus"));
    if (!json_is(json_get(topology, "gpus"), JSON_ARRAY) || count == 0 || count > GPUS_MAX)
        return FAIL(diag, INVALID, "a topology needs an array of 1 to %d \"gpus\"", GPUS_MAX);
    uint8_t *direct = ARENA_ARRAY(arena, uint8_t, count *count);
    uint8_t *paths = ARENA_ARRAY(arena, uint8_t, count *count);
    if (direct == NULL || paths == NULL)
        return NO_MEMORY(diag);
    for (size_t at = 0; at < count * count; at++) {
        size_t a = at / count, b = at % count, back = b * count + a;
        if (!read_pair(json_at(json_at(links, a), b), json_at(json_at(ways, a), b), a == b,
                       &direct[at], &paths[at]) ||
            (b < a && (direct[at] != direct[back] || paths[at] != paths[back])))
            return FAIL(diag, INVALID,
                        "for the GPUs %zu and %zu a topology needs 0 to %d \"links\", and one of "
                        "the \"paths\" PIX, PXB, PHB, NODE and SYS, the same in both directions",
                        a, b, GPUS_DIRECT_MAX);
    }
    *out = (struct gpu_links){count, direct, paths};
    return OK;
}

static void write_matrix(struct json_writer *w, const struct gpu_links *links, bool of_paths)
{
    jw_put_array(w, of_paths ? "paths" : "links");
    for (size_t a = 0; a < links->count; a++) {
        jw_array(w);
        for (size_t b = 0, at = a * links->count; b < links->count; b++, at++)
            if (of_paths)
                jw_cstr(w, a == b ? "X" : path_names[links->paths[at]]);
            else
                jw_u64(w, links->direct[at]);
        jw_end(w);
    }
    jw_end(w);
}

void gpu_links_write(struct json_writer *w, const struct gpu_links *links)
{
    write_matrix(w, links, false);
    write_matrix(w, links, true);
}

/* --- scores --- */

static size_t first_of(uint64_t set)
{
    return (size_t)__builtin_ctzll(set);
}

/* Of one GPU with each other GPU of the set. */
static uint32_t points_of(const struct gpu_links *links, size_t gpu, uint64_t set)
{
    uint32_t points = 0;
    for (set &= ~(UINT64_C(1) << gpu); set != 0; set &= set - 1) {
        size_t at = gpu * links->count + first_of(set);
        points +=
            (uint32_t)(DIRECT_POINTS * links->direct[at] + PATH_POINTS * (links->paths[at] + 1));
    }
    return points;
}

uint32_t gpus_score(const struct gpu_links *links, uint64_t set)
{
    uint32_t score = 0;
    for (; set != 0; set &= set - 1)
        score += points_of(links, first_of(set), set);
    return score;
}

/* The first of the candidates with the most points with the set, or with the fewest. */
static uint64_t extreme_of(const struct gpu_links *links, uint64_t candidates, uint64_t set,
                           bool most)
{
    size_t best = first_of(candidates);
    for (uint32_t best_points = points_of(links, best, set); candidates != 0;
         candidates &= candidates - 1) {
        uint32_t points = points_of(links, first_of(candidates), set);
        if (most ? points > best_points : points < best_points) {
            best = first_of(candidates);
            best_points = points;
        }
    }
    return UINT64_C(1) << best;
}

static uint64_t choose_greedily(const struct gpu_links *links, uint64_t free_set, size_t size)
{
    uint64_t best = 0;
    for (uint64_t seeds = free_set; seeds != 0; seeds &= seeds - 1) {
        uint64_t set = UINT64_C(1) << first_of(seeds);
        while (gpus_count(set) < size)
            set |= extreme_of(links, free_set & ~set, set, true);
        best = gpus_score(links, set) > gpus_score(links, best) ? set : best;
    }
    return best;
}

/* --- the exact choice. Here bit 0 is the last free GPU, so the highest mask has the first ones.
 * --- */

/* A division is one number, of which the highest is the best: from the top the sum of its sets'
 * scores, the score of its best set, and that set. 0: it has no set, or is not known yet. */
enum { SUM_SHIFT = 40, SCORE_SHIFT = GPUS_EXACT_MAX };
static const uint64_t below_sum = (UINT64_C(1) << SUM_SHIFT) - 1;

struct search {
    size_t size;
    uint32_t *scores;    /* of each subset */
    uint64_t *divisions; /* the best one of each subset */
};

static uint64_t add_set(const struct search *search, uint64_t division, uint32_t set)
{
    uint64_t score = search->scores[set];
    return ((division & ~below_sum) + (score << SUM_SHIFT)) |
           u64_max(division & below_sum, score << SCORE_SHIFT | set);
}

static uint64_t divide(struct search *search, uint32_t all, size_t count);

/* The best division in which `set` grows by `missing` of the candidates. `left` GPUs remain. */
static uint64_t try_sets(struct search *search, uint32_t all, size_t left, uint32_t set,
                         uint32_t candidates, size_t missing)
{
    uint64_t best = 0;
    for (uint32_t ahead = candidates; ahead != 0 && missing == 1; ahead &= ahead - 1) {
        uint32_t whole = set | (ahead & (0 - ahead));
        uint64_t rest = left < search->size ? 0 : search->divisions[all ^ whole];
        if (rest == 0 && left >= search->size)
            rest = divide(search, all ^ whole, left);
        best = u64_max(best, add_set(search, rest, whole));
    }
    uint32_t enough = candidates; /* is 0 when fewer than `missing` are left */
    for (size_t i = 1; i < missing; i++)
        enough &= enough - 1;
    for (; enough != 0 && missing > 1; enough &= enough - 1) {
        uint32_t grown = set | (candidates & (0 - candidates));
        candidates &= candidates - 1;
        best = u64_max(best, try_sets(search, all, left, grown, candidates, missing - 1));
    }
    return best;
}

/* The GPU of the lowest bit is in a set, or it is left over. */
static uint64_t divide(struct search *search, uint32_t all, size_t count)
{
    uint32_t others = all & (all - 1);
    uint64_t *known = &search->divisions[all];
    if (*known != 0)
        return *known;
    if (count == search->size)
        return *known = add_set(search, 0, all);
    uint64_t best =
        try_sets(search, all, count - search->size, all ^ others, others, search->size - 1);
    return *known =
               count % search->size == 0 ? best : u64_max(best, divide(search, others, count - 1));
}

/* A set has the pairs without its first GPU, those without its second, and the pair of both. */
static void score_subsets(const struct gpu_links *links, const uint8_t *gpus, size_t count,
                          uint32_t *scores)
{
    for (uint32_t set = 3; set < 1U << count; set++) {
        uint32_t rest = set & (set - 1), last = rest & (rest - 1), first = set ^ rest;
        if (rest != 0 && last == 0)
            scores[set] =
                points_of(links, gpus[first_of(set)], UINT64_C(1) << gpus[first_of(rest)]);
        else if (rest != 0)
            scores[set] = scores[rest] + scores[first | last] - scores[last] + scores[set ^ last];
    }
}

status gpus_choose(const struct gpu_links *links, uint64_t free_set, size_t size, struct diag *diag,
                   uint64_t *out)
{
    uint8_t gpus[GPUS_EXACT_MAX];
    size_t count = gpus_count(free_set);
    ASSERT(size > 0 && (free_set & ~gpus_all(links->count)) == 0);
    *out = size > count             ? 0
           : size == count          ? free_set
           : size == 1              ? extreme_of(links, free_set, free_set, false)
           : count > GPUS_EXACT_MAX ? choose_greedily(links, free_set, size)
                                    : 0;
    if (size > count || *out != 0)
        return OK;
    for (size_t i = 0; i < count; i++, free_set &= free_set - 1)
        gpus[count - 1 - i] = (uint8_t)first_of(free_set);
    struct search search = {size, mem_zalloc(sizeof(uint32_t) << count),
                            mem_zalloc(sizeof(uint64_t) << count)};
    bool has_memory = search.scores != NULL && search.divisions != NULL;
    if (has_memory) {
        score_subsets(links, gpus, count, search.scores);
        for (uint64_t set = divide(&search, (1U << count) - 1, count) & gpus_all(count); set != 0;
             set &= set - 1)
            *out |= UINT64_C(1) << gpus[first_of(set)];
    }
    mem_free(search.scores);
    mem_free(search.divisions);
    return has_memory ? OK : NO_MEMORY(diag);
}
