/* SPDX-License-Identifier: Apache-2.0 */
/*
 * json_mutator.c - libFuzzer's mutations for targets whose inputs hold JSON.
 *
 * A changed byte mostly breaks the syntax, and such an input ends in the parser. So three of four
 * mutations change a whole value, field or line. Nothing is parsed: the JSON may stand between
 * other bytes, and its quotes may be ' as in the fixtures.
 */
#include "base/prng.h"
#include "base/str.h"

#include <string.h>

size_t LLVMFuzzerMutate(uint8_t *data, size_t size, size_t max_size);
size_t LLVMFuzzerCustomMutator(uint8_t *data, size_t size, size_t max_size, unsigned seed);

enum { PIECE_MAX = 2048 };

struct input {
    char *data;
    size_t size;
    size_t max_size;
    struct prng prng;
};

/* Empty: there is none. */
struct piece {
    size_t from;
    size_t to;
};

static size_t below(struct input *input, size_t limit)
{
    return (size_t)prng_below(&input->prng, limit);
}

static bool is_one_of(char c, const char *set)
{
    return c != '\0' && strchr(set, c) != NULL;
}

/* Where the value that begins at `at` ends. */
static size_t value_end(const struct input *input, size_t at)
{
    size_t depth = 0;
    bool is_quoted = false;
    for (; at < input->size && input->data[at] != '\n'; at++) {
        char c = input->data[at];
        is_quoted ^= is_one_of(c, "\"'");
        if (is_quoted) {
            at += c == '\\' && at + 1 < input->size;
            continue;
        }
        if (depth == 0 && is_one_of(c, ",]}"))
            break;
        depth += is_one_of(c, "[{");
        depth -= is_one_of(c, "]}");
    }
    return at;
}

/* What follows one of the bytes `after`, drawn evenly. */
static struct piece draw(struct input *input, const char *after)
{
    size_t from = 0, seen = 0;
    for (size_t at = 0; at < input->size; at++)
        if (is_one_of(input->data[at], after) && below(input, ++seen) == 0)
            from = at + 1;
    return (struct piece){from, seen == 0 ? 0 : value_end(input, from)};
}

/* With its end. */
static struct piece draw_line(struct input *input)
{
    struct piece line = {.from = below(input, input->size)};
    while (line.from > 0 && input->data[line.from - 1] != '\n')
        line.from--;
    const char *end = memchr(input->data + line.from, '\n', input->size - line.from);
    line.to = end == NULL ? input->size : (size_t)(end - input->data) + 1;
    return line;
}

static struct str text_of(const struct input *input, struct piece piece)
{
    return (struct str){input->data + piece.from, piece.to - piece.from};
}

/* `text` may lie in the input. False: there is no room. */
static bool replace(struct input *input, struct piece old, struct str text)
{
    char copy[PIECE_MAX];
    size_t size = input->size - (old.to - old.from) + text.size;
    if (text.size > sizeof copy || size > input->max_size)
        return false;
    memcpy(copy, text.data, text.size);
    memmove(input->data + old.from + text.size, input->data + old.to, input->size - old.to);
    memcpy(input->data + old.from, copy, text.size);
    input->size = size;
    return true;
}

static struct str draw_limit(struct input *input)
{
    struct str rest = STR("0 1 2 3 -1 -0 0.5 255 65536 2147483647 2147483648 -2147483648 "
                          "4294967295 4294967296 9223372036854775807 -9223372036854775808 "
                          "18446744073709551615 253402300800000 1e38 1e308 5e-324 "
                          "null true false [] {} [[]] [null] [{}] \"\" [\"\"] \"\\u0000\"");
    struct str word, drawn = rest;
    for (size_t seen = 1; str_split(&rest, ' ', &word); seen++)
        if (below(input, seen) == 0)
            drawn = word;
    return drawn;
}

/* libFuzzer's own mutations, which know the strings that the target compares with. */
static bool change_text(struct input *input, struct piece value)
{
    char text[PIECE_MAX];
    struct str old = text_of(input, value);
    if (old.size < 3 || old.size > sizeof text / 2 || !is_one_of(old.data[0], "\"'"))
        return false;
    memcpy(text, old.data + 1, old.size - 2);
    size_t size = LLVMFuzzerMutate((uint8_t *)text, old.size - 2, old.size + 32);
    return replace(input, (struct piece){value.from + 1, value.to - 1}, (struct str){text, size});
}

/* A field or an element is taken with the comma after it. */
static bool change_list(struct input *input, bool adds)
{
    struct piece item = draw(input, "[{,");
    if (item.to == input->size || input->data[item.to++] != ',')
        return false;
    if (!adds)
        return replace(input, item, STR(""));
    size_t at = below(input, 2) == 0 ? item.from : draw(input, "{").from;
    return replace(input, (struct piece){at, at}, text_of(input, item));
}

static bool change(struct input *input)
{
    struct piece value = draw(input, ":["), line = draw_line(input);
    switch (below(input, 12)) {
    case 0:
    case 1: return replace(input, value, draw_limit(input));
    case 2:
    case 3: return replace(input, value, text_of(input, draw(input, ":[")));
    case 4: return change_text(input, value);
    case 5: return change_list(input, true);
    case 6: return change_list(input, false);
    case 7: return replace(input, line, STR(""));
    case 8: line.to = line.from; return replace(input, line, text_of(input, draw_line(input)));
    default: return false;
    }
}

size_t LLVMFuzzerCustomMutator(uint8_t *data, size_t size, size_t max_size, unsigned seed)
{
    struct input input = {.data = (char *)data, .size = size, .max_size = max_size};
    prng_init(&input.prng, seed);
    if (size > 0 && change(&input) && input.size > 0)
        return input.size;
    return LLVMFuzzerMutate(data, size, max_size);
}
