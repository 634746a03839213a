/* SPDX-License-Identifier: Apache-2.0
 *
 * leat top on ncurses. Problems and nodes get at most a quarter of the screen each, services a
 * sixth, and the rows scroll in the rest. A line is cut at the right edge. See top.h.
 */
#define NCURSES_NOMACROS
#include <curses.h>
#include <errno.h>
#include <poll.h>
#include <string.h>
#include <termios.h>
#include <unistd.h>

#include "top/top.h"

#define KEY_WAIT_MS 100

enum { PAIR_GOOD = 1, PAIR_BAD };

struct screen {
    int line, end_line; /* of the section that is being drawn */
    int left_out;
    int first_row, page_rows;
};

static struct termios shell_mode;

static void on_end(int signal_number)
{
    (void)signal_number;
    cli_interrupted = 1;
}

/* ncurses cannot be called from here. These are the sequences of xterm and its descendants for the
 * normal screen, keypad and cursor. */
static void on_crash(int signal_number)
{
    static const char leave[] = "\033[0m\033[?1049l\033[?1l\033>\033[?25h";
    (void)!write(STDOUT_FILENO, leave, sizeof(leave) - 1);
    (void)tcsetattr(STDOUT_FILENO, TCSANOW, &shell_mode);
    (void)raise(signal_number);
}

static void signals_catch(void)
{
    static const int ends[] = {SIGHUP, SIGQUIT, SIGUSR1, SIGUSR2};
    static const int crashes[] = {SIGABRT, SIGBUS, SIGFPE, SIGILL, SIGSEGV};
    for (size_t i = 0; i < sizeof(ends) / sizeof(ends[0]); i++)
        sigaction(ends[i], &(struct sigaction){.sa_handler = on_end}, NULL);
    for (size_t i = 0; i < sizeof(crashes) / sizeof(crashes[0]); i++)
        sigaction(crashes[i],
                  &(struct sigaction){.sa_handler = on_crash, .sa_flags = (int)SA_RESETHAND}, NULL);
}

static void line_draw(int line, enum top_style style, const char *text)
{
    const int attributes[] = {[TOP_PLAIN] = (int)A_NORMAL,
                              [TOP_TITLE] = (int)A_BOLD,
                              [TOP_HEADING] = (int)A_REVERSE,
                              [TOP_GOOD] = COLOR_PAIR(PAIR_GOOD),
                              [TOP_BAD] = COLOR_PAIR(PAIR_BAD) | (int)A_BOLD};
    attrset(attributes[style]);
    mvhline(line, 0, ' ' | (style == TOP_HEADING ? A_REVERSE : A_NORMAL), COLS);
    mvaddnstr(line, 0, text, COLS);
    /* A number that has lost its last digits must not pass for a smaller one. */
    if (strlen(text) > (size_t)COLS && text[COLS - 1] != ' ' && text[COLS] != ' ')
        mvaddch(line, COLS - 1, '~');
}

static void line_put(void *context, enum top_style style, const char *text)
{
    struct screen *screen = context;
    if (screen->line < screen->end_line)
        line_draw(screen->line++, style, text);
    else
        screen->left_out++;
}

static void section_draw(struct screen *screen, const cJSON *snapshot,
                         void (*write_lines)(const cJSON *, const struct top_output *), int most)
{
    char text[48];
    screen->end_line = screen->line + most;
    screen->left_out = 0;
    write_lines(snapshot, &(struct top_output){.put = line_put, .context = screen});
    (void)snprintf(text, sizeof(text), "and %d more", screen->left_out + 1);
    if (screen->left_out > 0 && most > 1)
        line_draw(screen->line - 1, TOP_PLAIN, text);
}

static int within(int value, int low, int high)
{
    value = value > high ? high : value;
    return value < low ? low : value;
}

static void rows_draw(struct screen *screen, const cJSON *snapshot)
{
    char footer[TOP_LINE_BYTES];
    const cJSON *rows = cJSON_GetObjectItemCaseSensitive(snapshot, "rows");
    int count = cJSON_GetArraySize(rows);
    const struct top_output output = {.put = line_put, .context = screen, .columns = COLS};
    bool has_footer = LINES - screen->line > 3;
    screen->end_line = LINES - has_footer;
    screen->page_rows = within(screen->end_line - screen->line - 1, 1, LINES);
    screen->first_row = within(screen->first_row, 0, count - screen->page_rows);
    top_text_rows(snapshot, (size_t)screen->first_row, (size_t)screen->page_rows, &output);
    (void)snprintf(footer, sizeof(footer), "%d-%d of %d   q quits   " TOP_LEGEND,
                   screen->first_row + (count > 0),
                   within(screen->first_row + screen->page_rows, 0, count), count);
    if (has_footer)
        line_draw(LINES - 1, TOP_PLAIN, footer);
}

static void screen_draw(struct screen *screen, const cJSON *snapshot)
{
    erase();
    screen->line = 0;
    section_draw(screen, snapshot, top_text_title, 2);
    if (cJSON_HasObjectItem(snapshot, "error"))
        return;
    section_draw(screen, snapshot, top_text_problems, within(LINES / 4, 1, LINES));
    if (LINES >= 16) {
        screen->line++;
        section_draw(screen, snapshot, top_text_nodes, LINES / 4);
        screen->line++;
    }
    if (LINES >= 20) {
        int first_line = screen->line;
        section_draw(screen, snapshot, top_text_services, LINES / 6);
        screen->line += screen->line > first_line;
    }
    rows_draw(screen, snapshot);
}

static void key_take(struct screen *screen, int key)
{
    if (key == KEY_DOWN || key == 'j')
        screen->first_row++;
    else if (key == KEY_UP || key == 'k')
        screen->first_row--;
    else if (key == KEY_NPAGE || key == ' ')
        screen->first_row += screen->page_rows;
    else if (key == KEY_PPAGE || key == 'b')
        screen->first_row -= screen->page_rows;
    else if (key == KEY_HOME || key == 'g')
        screen->first_row = 0;
    else if (key == KEY_END || key == 'G')
        screen->first_row = (int)LEAT_LOGS_MAX;
    else if (key == ('L' & 0x1f))
        clearok(stdscr, true);
}

/* Waits a moment for a key. A terminal that has gone away counts as 'q'. */
static int key_read(bool has_keyboard)
{
    struct pollfd terminal = {.fd = STDOUT_FILENO};
    int key = getch();
    if (key == ERR && poll(&terminal, 1, has_keyboard ? 0 : KEY_WAIT_MS) > 0)
        return 'q';
    return key;
}

static void screen_run(bool has_keyboard)
{
    struct screen screen = {0};
    uint64_t drawn_serial = UINT64_MAX;
    for (int key = ERR; key != 'q' && !cli_interrupted; key = key_read(has_keyboard)) {
        uint64_t serial;
        key_take(&screen, key);
        const cJSON *snapshot = top_latest_hold(&serial);
        if (key != ERR || serial != drawn_serial)
            screen_draw(&screen, snapshot);
        top_latest_release();
        drawn_serial = serial;
        refresh();
    }
}

int top_terminal(struct top_model *model)
{
    bool has_keyboard = isatty(STDIN_FILENO);
    if (!top_collector_start(model))
        return cli_fail(CLI_FAILED, LEAT_ENOMEM, "top: cannot start a thread: %s", strerror(errno));
    if (!has_keyboard && !freopen("/dev/null", "r", stdin))
        return cli_fail(CLI_FAILED, LEAT_EINVAL, "top: /dev/null: %s", strerror(errno));
    (void)tcgetattr(STDOUT_FILENO, &shell_mode);
    signals_catch();
    if (!newterm(NULL, stdout, stdin))
        return cli_fail(CLI_FAILED, LEAT_EINVAL,
                        "top: $TERM names no known terminal: set it, or run leat top | cat");
    cbreak();
    noecho();
    curs_set(0);
    keypad(stdscr, true);
    timeout(KEY_WAIT_MS);
    if (has_colors() && start_color() == OK && use_default_colors() == OK) {
        init_pair(PAIR_GOOD, COLOR_GREEN, -1);
        init_pair(PAIR_BAD, COLOR_RED, -1);
    }
    screen_run(has_keyboard);
    endwin();
    return CLI_OK;
}
