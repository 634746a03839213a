/* SPDX-License-Identifier: Apache-2.0
 *
 * See s3.h. No message repeats the URL or a line of the file, because either may hold a secret.
 */
#include <curl/curl.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "s3.h"

#define PLAIN   "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._"
#define MISSING "AWS_ACCESS_KEY_ID or AWS_SECRET_ACCESS_KEY is missing"
#define BLANKS  " \t\r\n\"'"

static bool consists_of(const char *text, const char *letters)
{
    return text[strspn(text, letters)] == 0;
}

static bool url_split(struct s3_settings *settings)
{
    const char *url = settings->url;
    size_t scheme = strncmp(url, "https://", 8) == 0 ? 8 : strncmp(url, "http://", 7) == 0 ? 7 : 0;
    const char *path = url + scheme + strspn(url + scheme, PLAIN ":[]");
    CURLU *parsed = curl_url();
    bool is_url = curl_url_set(parsed, CURLUPART_URL, url, 0) == CURLUE_OK;
    curl_url_cleanup(parsed);
    if (!is_url || scheme == 0 || path == url + scheme ||
        strlen(url) >= sizeof(settings->prefix) - 1 || !consists_of(path, PLAIN "/") ||
        strstr(path, "//") || strstr(path, "/."))
        return false;
    if (!settings->is_virtual_host && strlen(path) < 2)
        return false;
    if (!settings->is_virtual_host)
        path += 1 + strcspn(path + 1, "/");
    (void)snprintf(settings->bucket_url, sizeof(settings->bucket_url), "%.*s", (int)(path - url),
                   url);
    path += *path == '/';
    (void)snprintf(settings->prefix, sizeof(settings->prefix), "%s%s", path,
                   *path && path[strlen(path) - 1] != '/' ? "/" : "");
    return true;
}

/* False: the value is too long, or cannot stand in a header. */
static bool credential_take(struct s3_credentials *credentials, const char *name, const char *value)
{
    char *to = strcasecmp(name, "AWS_ACCESS_KEY_ID") == 0       ? credentials->key_id
               : strcasecmp(name, "AWS_SECRET_ACCESS_KEY") == 0 ? credentials->secret
               : strcasecmp(name, "AWS_SESSION_TOKEN") == 0     ? credentials->token
                                                                : NULL;
    size_t room =
        to == credentials->token ? sizeof(credentials->token) : sizeof(credentials->secret);
    return !to || !value ||
           (!strpbrk(value, "\r\n") && (size_t)snprintf(to, room, "%s", value) < room);
}

static char *trimmed(char *text)
{
    text += strspn(text, BLANKS);
    for (size_t length = strlen(text); length > 0 && strchr(BLANKS, text[length - 1]); length--)
        text[length - 1] = 0;
    return text;
}

/* Skips a byte order mark, and what a shell needs before a variable's name. */
static char *name_of(char *text)
{
    static const char *const openings[] = {"\xef\xbb\xbf", "export ", "export\t",
                                           "declare -x ",  "set ",    "$env:"};
    for (size_t i = 0; i < sizeof(openings) / sizeof(openings[0]); i++) {
        if (strncasecmp(text, openings[i], strlen(openings[i])) == 0)
            text += strlen(openings[i]);
        text = trimmed(text);
    }
    return text;
}

/* A comment begins with # or ; after a blank or the closing quote. Elsewhere they are letters. */
static char *value_of(char *text)
{
    text += strspn(text, " \t");
    char *quote = *text == '"' || *text == '\'' ? strchr(text + 1, *text) : NULL;
    for (char *at = quote ? quote : text; *at; at++) {
        if ((at == quote || *at == ' ' || *at == '\t') && (at[1] == '#' || at[1] == ';'))
            at[1] = 0;
    }
    return trimmed(text);
}

/* NAME=VALUE. Of a file with sections, only [default] counts. Returns NULL, or what is wrong. */
static const char *line_take(char *line, bool *io_counts, struct s3_credentials *credentials)
{
    if (strncmp(line, "\xff\xfe", 2) == 0 || strncmp(line, "\xfe\xff", 2) == 0)
        return "the file is UTF-16: save it as UTF-8";
    char *value = line, *name = name_of(strsep(&value, "="));
    if (name[0] == '[')
        *io_counts = strncmp(name, "[default]", strlen("[default]")) == 0;
    return *io_counts && value && !credential_take(credentials, name, value_of(value))
               ? "a value is too long"
               : NULL;
}

static const char *file_read(const char *path, struct s3_credentials *credentials)
{
    char line[sizeof(credentials->token) + 64];
    struct stat status;
    const char *problem = NULL;
    bool counts = true;
    FILE *file = fopen(path, "re");
    if (!file)
        return strerror(errno);
    if (fstat(fileno(file), &status) != 0 || (status.st_mode & S_IRWXO))
        problem = "every user has access to it: run chmod o= on it";
    while (!problem && fgets(line, sizeof(line), file)) {
        for (char *rest = line; rest && !problem;)
            problem = line_take(strsep(&rest, "\r"), &counts, credentials);
    }
    explicit_bzero(line, sizeof(line));
    (void)fclose(file);
    if (!problem && (!credentials->key_id[0] || !credentials->secret[0]))
        return counts ? MISSING ": expected one line of NAME=VALUE for each"
                      : MISSING ": only the section [default] is read";
    return problem;
}

const char *s3_credentials_read(const struct s3_settings *settings,
                                struct s3_credentials *ret_credentials)
{
    static const char *const names[] = {"AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY",
                                        "AWS_SESSION_TOKEN"};
    memset(ret_credentials, 0, sizeof(*ret_credentials));
    const char *problem =
        settings->credentials_path ? file_read(settings->credentials_path, ret_credentials) : NULL;
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]) && !settings->credentials_path; i++) {
        if (!credential_take(ret_credentials, names[i], getenv(names[i])))
            problem = "a value is too long, or has a line break";
    }
    if (!problem && (!ret_credentials->key_id[0] || !ret_credentials->secret[0]))
        problem = MISSING;
    return problem;
}

bool s3_settings_check(struct s3_settings *settings)
{
    struct s3_credentials credentials;
    const char *problem = s3_credentials_read(settings, &credentials);
    explicit_bzero(&credentials, sizeof(credentials));
    if (!settings->region)
        settings->region = getenv("AWS_REGION");
    if (!settings->region || !settings->region[0])
        settings->region = "us-east-1";
    if (curl_global_init(CURL_GLOBAL_DEFAULT) != CURLE_OK)
        keeper_say("libcurl cannot be initialized");
    else if (!url_split(settings))
        keeper_say("--store is not valid, expected https://HOST[:PORT]/BUCKET[/PREFIX] or the same "
                   "with http, of letters, digits, '-', '.' and '_', and without credentials");
    else if (!consists_of(settings->region, PLAIN) || strlen(settings->region) > 63)
        keeper_say("--region is '%s', expected a name such as eu-west-1", settings->region);
    else if (settings->ca_path && access(settings->ca_path, R_OK) != 0)
        keeper_say("--store-ca: %s: %s", settings->ca_path, strerror(errno));
    else if (problem)
        keeper_say("credentials in %s: %s",
                   settings->credentials_path ? settings->credentials_path
                                              : "the environment (see --credentials)",
                   problem);
    else
        return true;
    return false;
}
