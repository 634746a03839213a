/* SPDX-License-Identifier: Apache-2.0
 *
 * The `user` commands. A password comes from stdin, never from an argument.
 */
#include <openssl/rand.h>
#include <pwd.h>
#include <string.h>
#include <termios.h>
#include <unistd.h>

#include "base/text/line.h"
#include "gateway_private.h"

#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-.@"
/* Linux distributions and systemd give accounts and containers no uid of this range. */
#define FRESH_UID_FIRST 2000000000u
#define FRESH_UID_COUNT 100000000u

/* The first line of stdin. A longer one than `capacity` is cut, and so is too long a password. */
static size_t line_read(char *password, size_t capacity)
{
    char line[LEAT_BOM_BYTES + GATEWAY_PASSWORD_BYTES + 2];
    size_t length = fgets(line, sizeof(line), stdin) ? strcspn(line, "\r\n") : 0;
    if (length > 0 && line[length] == 0 && leat_is_utf16(line, length + 1)) {
        gateway_say("stdin " LEAT_UTF16_ADVICE);
        length = 0;
    }
    const char *text = leat_line_text(line, &length);
    length = length < capacity ? length : capacity;
    memcpy(password, text, length);
    explicit_bzero(line, sizeof(line));
    return length;
}

static size_t password_read(char *password, int capacity)
{
    struct termios shown, hidden;
    bool is_terminal = tcgetattr(STDIN_FILENO, &shown) == 0;
    if (is_terminal) {
        hidden = shown;
        hidden.c_lflag = (shown.c_lflag & ~(tcflag_t)ECHO) | ECHONL;
        (void)tcsetattr(STDIN_FILENO, TCSAFLUSH, &hidden);
        (void)fputs("Password: ", stderr);
    }
    size_t length = line_read(password, (size_t)capacity);
    if (is_terminal)
        (void)tcsetattr(STDIN_FILENO, TCSANOW, &shown);
    return length;
}

static bool verifier_fill(struct user_record *record)
{
    char password[GATEWAY_PASSWORD_BYTES + 2];
    size_t length = password_read(password, sizeof(password));
    record->iterations = USER_ITERATIONS;
    bool is_filled = length > 0 && length <= GATEWAY_PASSWORD_BYTES &&
                     RAND_bytes(record->salt, sizeof(record->salt)) == 1 &&
                     user_hash(record, password, length, record->hash);
    explicit_bzero(password, sizeof(password));
    if (!is_filled)
        gateway_say("give a password of 1 to %u bytes as one line on stdin",
                    GATEWAY_PASSWORD_BYTES);
    return is_filled;
}

/* By chance, because a removed user's uid keeps its grants, and another host may be adding one. */
static int uid_draw(uint32_t *ret_uid)
{
    uint32_t uid, cursor;
    do {
        if (RAND_bytes((uint8_t *)&uid, sizeof(uid)) != 1)
            return LEAT_ESYSTEM;
        uid = FRESH_UID_FIRST + uid % FRESH_UID_COUNT;
        cursor = 0;
    } while (gateway_user_next(uid, &cursor) || getpwuid(uid));
    *ret_uid = uid;
    return LEAT_OK;
}

/* Without --uid, an existing user keeps its uid. The table is read again, because it may have
 * changed during the wait for the password. A user that was removed meanwhile does not return. */
static int uid_fill(struct leat_host *host, struct user_record *record)
{
    uint32_t slot;
    record->uid = (uint32_t)gateway_settings.uid;
    if (gateway_settings.uid != UINT32_MAX)
        return LEAT_OK;
    bool has_existed = users_find(record->name, &slot) != NULL;
    int rc = users_refresh(host);
    const struct user *user = users_find(record->name, &slot);
    if (user)
        record->uid = user->record.uid;
    if (rc != LEAT_OK || user)
        return rc;
    return has_existed ? LEAT_ENOTFOUND : uid_draw(&record->uid);
}

static int user_list(void)
{
    for (uint32_t slot = 0; slot < USERS_MAX; slot++) {
        const struct user *user = users_at(slot);
        if (user->version != 0)
            printf("%s %u\n", user->record.name, user->record.uid);
    }
    return fflush(stdout) == 0 ? 0 : GATEWAY_EXIT_FAILED;
}

static int anonymous_allow(struct leat_host *host)
{
    int rc = users_change(host, &(struct user_record){.kind = USER_REMOVE});
    if (rc != LEAT_OK)
        gateway_say("cannot allow anonymous access: %s",
                    rc == LEAT_EEXISTS ? "remove all users first" : leat_error_text(rc));
    return rc == LEAT_OK ? 0 : GATEWAY_EXIT_FAILED;
}

int user_command(struct leat_host *host)
{
    const char *verb = gateway_settings.words[1], *name = gateway_settings.words[2];
    if (strcmp(verb, "list") == 0)
        return user_list();
    if (strcmp(verb, "allow-anonymous") == 0)
        return anonymous_allow(host);
    size_t length = strlen(name);
    if (length == 0 || length >= GATEWAY_NAME_BYTES || strspn(name, NAME_CHARACTERS) != length) {
        gateway_say("the user name '%s' must have 1 to %u letters, digits or _-.@", name,
                    GATEWAY_NAME_BYTES - 1);
        return GATEWAY_EXIT_USAGE;
    }
    struct user_record record = {.kind = strcmp(verb, "add") == 0 ? USER_SET : USER_REMOVE};
    memcpy(record.name, name, length);
    if (record.kind == USER_SET && !verifier_fill(&record))
        return GATEWAY_EXIT_USAGE;
    int rc = record.kind == USER_SET ? uid_fill(host, &record) : LEAT_OK;
    uint32_t slot;
    bool is_drawn = gateway_settings.uid == UINT32_MAX && !users_find(name, &slot);
    if (rc == LEAT_OK)
        rc = users_change(host, &record);
    if (rc == LEAT_EQUOTA)
        gateway_say("cannot add user %s: the limit is %u users", name, USERS_MAX);
    else if (rc != LEAT_OK)
        gateway_say("cannot %s user %s: %s", verb, name, leat_error_text(rc));
    else if (is_drawn)
        gateway_say("user %s has the new uid %u and no grants; give it some, as in `leat log allow "
                    "LOG user:%u:append`",
                    name, record.uid, record.uid);
    else if (users_count() == 0)
        gateway_say("warning: no user is left, so nobody can log in; run `%s user add NAME` or `%s "
                    "user allow-anonymous`",
                    gateway_program->name, gateway_program->name);
    return rc == LEAT_OK ? 0 : GATEWAY_EXIT_FAILED;
}
