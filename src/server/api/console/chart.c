/* SPDX-License-Identifier: Apache-2.0 */
/*
 * chart.c - draws the console's charts. Values come from clients, so each is brought into the
 * picture's range.
 */
#include "server/api/console/chart.h"

#include <inttypes.h>

enum { COLUMN_TOP = 20, COLUMN_HEIGHT = 120, BAR_STEP = 38, BAR_LABEL_MAX = 32 };
enum { STEPS_WIDTH = 1000, STEPS_HEIGHT = 120 };

/* part / whole of `size`, within 0..size. */
static int scaled(double part, double whole, int size)
{
    if (whole <= 0 || part <= 0)
        return 0;
    return part >= whole ? size : (int)(part / whole * size);
}

/* A value above 0 is always visible. */
static int length_of(const struct chart *chart, int64_t value, int size)
{
    int64_t most = 0;
    for (size_t i = 0; i < chart->count; i++)
        most = chart->bars[i].value > most ? chart->bars[i].value : most;
    return value <= 0 ? 0 : 1 + scaled((double)value, (double)most, size - 1);
}

static struct words words_for(const struct chart *chart, int64_t value)
{
    return chart->is_of_bytes ? words_of_bytes(value) : words_of_count(value);
}

static void begin(struct buf *out, const struct chart *chart, size_t height)
{
    html(out, "<figure><figcaption>%s</figcaption>", chart->title);
    html(out, "<svg role=\"img\" width=\"100%%\" height=\"%zu\" aria-label=\"%s.", height,
         chart->title);
    if (chart->axis != NULL)
        html(out, " By %s.", chart->axis);
    for (size_t i = 0; i < chart->count; i++)
        html(out, " %.*s: %s.", STR_ARG(chart->bars[i].label),
             words_for(chart, chart->bars[i].value).text);
    html(out, "\">");
}

static void end(struct buf *out, const struct chart *chart)
{
    html(out, "</svg><p>%.*s</p></figure>\n", STR_ARG(chart->summary));
}

/* At most four characters, which fit above a narrow column. */
static void write_short(struct buf *out, int64_t value)
{
    if (value < 10000)
        html(out, "%" PRId64, value);
    else if (value < 1000000)
        html(out, "%" PRId64 "k", value / 1000);
    else
        html(out, "%" PRId64 "M", value / 1000000);
}

void chart_columns(struct buf *out, const struct chart *chart)
{
    const int base = COLUMN_TOP + COLUMN_HEIGHT;
    ASSERT(chart->count > 0 && chart->axis != NULL);
    int step = 100 / (int)chart->count;
    int margin = (100 - step * (int)chart->count) / 2;
    begin(out, chart, (size_t)base + 40);
    html(out, "<line class=\"axis\" x1=\"0\" x2=\"100%%\" y1=\"%d\" y2=\"%d\"/>", base, base);
    for (size_t i = 0; i < chart->count; i++) {
        const struct chart_bar *bar = &chart->bars[i];
        int height = length_of(chart, bar->value, COLUMN_HEIGHT);
        html(out, "<svg x=\"%d%%\" width=\"%d%%\">", margin + step * (int)i, step);
        html(out, "<rect class=\"%s\" x=\"10%%\" width=\"80%%\" y=\"%d\" height=\"%d\" rx=\"2\"/>",
             bar->is_marked ? "marked" : "bar", base - height, height);
        html(out, "<text class=\"middle\" x=\"50%%\" y=\"%d\">%.*s</text>", base + 16,
             STR_ARG(bar->label));
        if (bar->value > 0) {
            html(out, "<text class=\"middle value\" x=\"50%%\" y=\"%d\">", base - height - 5);
            write_short(out, bar->value);
            html(out, "</text>");
        }
        html(out, "</svg>");
    }
    html(out, "<text class=\"middle\" x=\"50%%\" y=\"%d\">%s</text>", base + 35, chart->axis);
    end(out, chart);
}

void chart_bars(struct buf *out, const struct chart *chart)
{
    begin(out, chart, chart->count * BAR_STEP);
    for (size_t i = 0; i < chart->count; i++) {
        const struct chart_bar *bar = &chart->bars[i];
        struct str label = str_cut(bar->label, BAR_LABEL_MAX);
        size_t y = i * BAR_STEP + 14;
        html(out, "<text class=\"value\" y=\"%zu\">%.*s%s</text>", y, STR_ARG(label),
             label.size < bar->label.size ? "…" : "");
        html(out, "<text class=\"right value\" x=\"100%%\" y=\"%zu\">%s</text>", y,
             words_for(chart, bar->value).text);
        html(out, "<rect class=\"track\" width=\"100%%\" y=\"%zu\" height=\"10\" rx=\"3\"/>",
             y + 6);
        html(out, "<rect class=\"%s\" width=\"%d%%\" y=\"%zu\" height=\"10\" rx=\"3\"/>",
             bar->is_marked ? "marked" : "bar", length_of(chart, bar->value, 100), y + 6);
    }
    end(out, chart);
}

/* The last value holds for the last twentieth of the width. Of several points in one unit of the
 * width only the last is drawn, so the path is short for any history. */
static void write_steps(struct buf *out, const struct chart_point *points, size_t count,
                        int64_t most)
{
    const int width = STEPS_WIDTH * 19 / 20;
    double first = (double)points[0].time_ms;
    double span = (double)points[count - 1].time_ms - first;
    int x = 0;
    for (size_t i = 0; i < count; i++) {
        int next = i + 1 == count ? STEPS_WIDTH
                                  : scaled((double)points[i + 1].time_ms - first, span, width);
        int y = STEPS_HEIGHT - scaled((double)points[i].value, (double)most, STEPS_HEIGHT - 2);
        if (next <= x)
            continue;
        html(out, "%s%dH%d", x == 0 ? "M0 " : "V", y, next);
        x = next;
    }
}

/* The sums of days have only a date. */
static struct words words_of_moment(int64_t unix_ms)
{
    struct words words = words_of_time(unix_ms);
    if (unix_ms > 0 && unix_ms % 86400000 == 0)
        words.text[strcspn(words.text, " ")] = '\0';
    return words;
}

void chart_steps(struct buf *out, const char *title, const struct chart_point *points, size_t count,
                 struct words (*words_of)(int64_t value))
{
    ASSERT(count > 0);
    const struct words from = words_of_moment(points[0].time_ms);
    const struct words to = words_of_moment(points[count - 1].time_ms);
    const struct words first = words_of(points[0].value);
    const struct words last = words_of(points[count - 1].value);
    int64_t most = 0;
    for (size_t i = 0; i < count; i++)
        most = points[i].value > most ? points[i].value : most;
    html(out, "<figure><figcaption>%s</figcaption>", title);
    html(out,
         "<svg role=\"img\" width=\"100%%\" height=\"%d\" aria-label=\"%s: %s at %s, %s at %s, "
         "at most %s.\">",
         STEPS_HEIGHT + 40, title, first.text, from.text, last.text, to.text, words_of(most).text);
    html(out, "<text y=\"12\">%s</text><line class=\"grid\" x2=\"100%%\" y1=\"20\" y2=\"20\"/>",
         words_of(most).text);
    html(out, "<svg y=\"18\" height=\"%d\" viewBox=\"0 0 %d %d\" preserveAspectRatio=\"none\">",
         STEPS_HEIGHT, STEPS_WIDTH, STEPS_HEIGHT);
    html(out, "<path class=\"area\" d=\"");
    write_steps(out, points, count, most);
    html(out, "V%dH0Z\"/><path class=\"line\" d=\"", STEPS_HEIGHT);
    write_steps(out, points, count, most);
    html(out, "\"/></svg><line class=\"axis\" x2=\"100%%\" y1=\"%d\" y2=\"%d\"/>",
         STEPS_HEIGHT + 18, STEPS_HEIGHT + 18);
    html(out, "<text y=\"%d\">%s</text><text class=\"right\" x=\"100%%\" y=\"%d\">%s</text>",
         STEPS_HEIGHT + 35, from.text, STEPS_HEIGHT + 35, to.text);
    html(out, "</svg><p>From %s to %s.</p></figure>\n", first.text, last.text);
}
