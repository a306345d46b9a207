/* SPDX-License-Identifier: Apache-2.0 */
#include "node/app/cli/terminal.h"

#include "node/admin/kit/text.h"
#include "proto/base/check.h"
#include "proto/base/log.h"
#include "proto/base/utf8.h"

#include <ctype.h>
#include <sys/ioctl.h>
#include <unistd.h>

enum { WIDTH_USUAL = 80, WIDTH_MAX = 100, CHARACTER_BYTES_MAX = 4 };

bool terminal_is_output(void)
{
    return isatty(STDOUT_FILENO);
}

/* A write may end within a character. */
struct character {
    uint8_t bytes[CHARACTER_BYTES_MAX];
    uint32_t n;
};

static void character_flush(struct character *c)
{
    fwrite(c->bytes, 1, c->n, stdout);
    c->n = 0;
}

static void byte_write(struct character *c, uint8_t byte)
{
    char escaped[LOG_ESCAPED_MAX];
    uint32_t code;
    if ((byte & 0xc0) != 0x80 || c->n == CHARACTER_BYTES_MAX)
        character_flush(c);
    c->bytes[c->n++] = byte;
    if (!utf8_char(c->bytes, c->n, &code))
        return;
    if (code >= 0x7f && *log_escape(escaped, bytes_of(c->bytes, c->n)) == '\\') {
        printf("\\u%04x", code);
        c->n = 0;
    }
    character_flush(c);
}

static ssize_t answers_write(void *character, const char *p, size_t n)
{
    for (size_t i = 0; i < n; i++)
        byte_write(character, (uint8_t)p[i]);
    return fflush(stdout) == 0 ? (ssize_t)n : 0;
}

FILE *terminal_answers(void)
{
    static struct character character;
    static FILE *answers;
    if (answers)
        return answers;
    if (!terminal_is_output())
        return answers = stdout;
    answers = fopencookie(&character, "w", (cookie_io_functions_t){.write = answers_write});
    CHECK(answers && setvbuf(answers, NULL, _IONBF, 0) == 0);
    return answers;
}

/* What follows a count in the node's texts. The first row that matches whole words applies. */
static const struct {
    const char *plural, *singular;
} counted[] = {
    {"messages wait", "message waits"},
    {"messages to it were", "message to it was"},
    {"messages of a bridge that no node runs are", "message of a bridge that no node runs is"},
    {"messages of a deleted action wait", "message of a deleted action waits"},
    {"messages", "message"},
    {"queued messages", "queued message"},
    {"other queued messages", "other queued message"},
    {"retained messages", "retained message"},
    {"delayed messages", "delayed message"},
    {"sessions", "session"},
    {"offline sessions", "offline session"},
    {"subscriptions", "subscription"},
    {"clients", "client"},
    {"connections", "connection"},
    {"histories", "history"},
    {"bans", "ban"},
    {"users and rules of devices", "user or rule of devices"},
    {"users", "user"},
    {"API keys", "API key"},
    {"passwords of connectors and actions", "password of a connector or action"},
    {"rules", "rule"},
    {"connectors", "connector"},
    {"actions", "action"},
    {"sources", "source"},
    {"waiting requests", "waiting request"},
    {"cluster settings", "cluster setting"},
    {"switches that are", "switch that is"},
    {"partitions would go on from their longest copy, and may lose their",
     "partition would go on from its longest copy, and may lose its"},
    {"partitions have", "partition has"},
    {"partitions are damaged and wait", "partition is damaged and waits"},
    {"damaged records or pages", "damaged record or page"},
    {"damaged records had no good replica and are", "damaged record had no good replica and is"},
    {"damaged records", "damaged record"},
    {"records", "record"},
    {"commits have", "commit has"},
    {"lines are", "line is"},
    {"jobs wait", "job waits"},
    {"jobs of a group that is no longer configured are", "job of a group that is no longer configured is"},
    {"dead letters wait", "dead letter waits"},
    {"dead letters", "dead letter"},
    {"wait behind", "waits behind"},
};

static bool is_count_of_one(struct bytes text, size_t at)
{
    const bool is_qos = at >= 4 && memcmp(text.p + at - 4, "QoS ", 4) == 0;
    return (!at || text.p[at - 1] == ' ') && !is_qos &&
           bytes_starts(bytes_of(text.p + at, text.n - at), bytes_str("1 "));
}

/* Appends the singular of the plural at the start of the text. Returns the plural's length, or 0. */
static size_t singular_put(struct text *out, struct bytes text)
{
    for (size_t i = 0; i < array_len(counted); i++) {
        const struct bytes plural = bytes_str(counted[i].plural);
        if (bytes_starts(text, plural) && (text.n == plural.n || !isalpha(text.p[plural.n]))) {
            text_add(out, counted[i].singular);
            return plural.n;
        }
    }
    return 0;
}

static void counts_put(struct text *out, struct bytes text)
{
    for (size_t at = 0; at < text.n;) {
        const bool is_one = is_count_of_one(text, at);
        const size_t n = is_one ? strlen("1 ") : 1;
        text_append(out, bytes_of(text.p + at, n));
        at += n;
        if (is_one)
            at += singular_put(out, bytes_of(text.p + at, text.n - at));
    }
}

void terminal_counts_write(FILE *out, bool is_terminal, struct bytes text)
{
    struct text shown = {0};
    (is_terminal ? counts_put : text_append)(&shown, text);
    if (shown.n)
        fwrite(shown.p, 1, shown.n, out);
    text_fini(&shown);
}

static size_t terminal_columns(size_t if_unknown)
{
    struct winsize size;
    return ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) == 0 && size.ws_col ? size.ws_col : if_unknown;
}

void terminal_usage_print(const char *name, const char *args)
{
    const size_t width = terminal_columns(SIZE_MAX);
    size_t column = (size_t)printf("  %s", name);
    for (size_t n; *args; args += n + (args[n] == ' ')) {
        n = strcspn(args, *args == '[' ? "]" : *args == '<' ? ">" : " ");
        n += strcspn(args + n, " ");
        if (column + 1 + n > width)
            column = (size_t)printf("\n   ") - 1;
        column += (size_t)printf(" %.*s", (int)n, args);
    }
    putchar('\n');
}

void terminal_paragraph_print(const char *head, int indent, struct bytes text)
{
    const size_t columns = terminal_columns(WIDTH_USUAL), width = columns < WIDTH_MAX ? columns : WIDTH_MAX;
    struct text worded = {0}, shown = {0};
    size_t column = (size_t)printf("%-*s", indent, head);
    counts_put(&worded, text);
    text_shown(&shown, bytes_of(worded.p, worded.n));
    text_fini(&worded);
    for (size_t at = 0, n; at < shown.n; at += n + 1) {
        const char *blank = memchr(shown.p + at, ' ', shown.n - at);
        n = blank ? (size_t)(blank - shown.p) - at : shown.n - at;
        if (at && column + 1 + n > width)
            column = (size_t)printf("\n%*s", indent, "") - 1;
        else if (at)
            column += (size_t)printf(" ");
        column += fwrite(shown.p + at, 1, n, stdout);
    }
    putchar('\n');
    text_fini(&shown);
}
