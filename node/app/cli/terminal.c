/* SPDX-License-Identifier: Apache-2.0 */
#include "node/app/cli/terminal.h"

#include "node/admin/kit/text.h"
#include "proto/base/check.h"
#include "proto/base/log.h"
#include "proto/base/utf8.h"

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

/* Writes the singular of a count such as " 1 sessions" at the start of the text. Returns how much it has
 * read. */
static size_t singular_write(FILE *out, struct bytes text)
{
    static const char *const nouns[] = {"session",
                                        "subscription",
                                        "message",
                                        "queued message",
                                        "retained message",
                                        "delayed message",
                                        "ban",
                                        "user",
                                        "API key",
                                        "rule",
                                        "connector",
                                        "action",
                                        "waiting request",
                                        "source",
                                        "cluster setting",
                                        "client"};
    for (size_t i = 0; i < array_len(nouns); i++) {
        char plural[32];
        const size_t n = (size_t)snprintf(plural, sizeof plural, " 1 %ss", nouns[i]);
        if (bytes_starts(text, bytes_of(plural, n)) && !bytes_starts(text, bytes_str(" 1 users and"))) {
            fwrite(plural, 1, n - 1, out);
            return n;
        }
    }
    return 0;
}

void terminal_counts_write(FILE *out, bool is_terminal, struct bytes text)
{
    for (size_t at = 0; at < text.n;) {
        const size_t n =
            is_terminal && text.p[at] == ' ' ? singular_write(out, bytes_of(text.p + at, text.n - at)) : 0;
        if (!n)
            fputc(text.p[at], out);
        at += n ? n : 1;
    }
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
    struct text shown = {0};
    size_t column = (size_t)printf("%-*s", indent, head);
    text_shown(&shown, text);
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
