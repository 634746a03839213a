/* SPDX-License-Identifier: Apache-2.0 */
#include "options.h"

#include <ctype.h>
#include <errno.h>
#include <getopt.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "bounds.h"
#include "commit.h"
#include "profile.h"
#include "scenes.h"
#include "world.h"

static const char usage[] =
    "usage: " SIM_PROGRAM " [--seed S | --seeds N | --replay FILE] [options]\n"
    "\n"
    "Runs whole Leat clusters, the product's own code, on simulated hosts: network, disks, clocks\n"
    "and clients fail as the seed says. Each run has a time with faults, then everything heals "
    "and\n"
    "the cluster has to converge; invariants are checked after every pass of every node.\n"
    "\n"
    "  -s, --seed S         this seed (the first one, with --seeds); default: a fresh one, "
    "printed\n"
    "  -n, --seeds N        N seeds from there on\n"
    "  -j, --jobs J         so many at a time (default 1)\n"
    "  -r, --replay FILE    a seed and numbers, as written by --shrink\n"
    "  -S, --set NAME=VALUE a number that the seed would draw; again for more; see --list\n"
    "      --draw S         every seed runs with the numbers that seed S draws\n"
    "  -t, --twice          each seed twice: both must have the same hash of events\n"
    "  -p, --profile NAME   which of the drawn faults stay; see --list\n"
    "  -c, --scene NAME     this scene in every seed, or none; see --list\n"
    "  -k, --shrink FILE    where a failure is written when it was made smaller, for --replay\n"
    "                       (default leat-sim-SEED.replay)\n"
    "      --no-shrink      failures are left as they are\n"
    "      --shrink-seconds N  then what is reached is enough (default 300)\n"
    "  -m, --max N          ends after N failures (default 1)\n"
    "  -x, --except NAME    failures of this invariant are known: counted, no error; again for "
    "more\n"
    "  -l, --limit SECONDS  of the processor for one seed, then it counts as stuck (default 60)\n"
    "  -T, --trace          everything that happens, to standard error\n"
    "      --json           one object per seed\n"
    "      --list           the numbers that a seed draws, and what they are; with --seed: its "
    "own\n"
    "  -h, --help           this text\n"
    "\n"
    "Exit codes: 0 all held, 1 a seed failed, 2 usage.\n";

static const struct option long_options[] = {
    {"seed", required_argument, NULL, 's'},   {"seeds", required_argument, NULL, 'n'},
    {"jobs", required_argument, NULL, 'j'},   {"replay", required_argument, NULL, 'r'},
    {"set", required_argument, NULL, 'S'},    {"draw", required_argument, NULL, 'D'},
    {"twice", no_argument, NULL, 't'},        {"profile", required_argument, NULL, 'p'},
    {"scene", required_argument, NULL, 'c'},  {"shrink", required_argument, NULL, 'k'},
    {"no-shrink", no_argument, NULL, 'N'},    {"max", required_argument, NULL, 'm'},
    {"limit", required_argument, NULL, 'l'},  {"trace", no_argument, NULL, 'T'},
    {"except", required_argument, NULL, 'x'}, {"json", no_argument, NULL, 'J'},
    {"list", no_argument, NULL, 'L'},         {"shrink-seconds", required_argument, NULL, 'K'},
    {"help", no_argument, NULL, 'h'},         {NULL, 0, NULL, 0},
};

static int wrong(const char *what, const char *text)
{
    fprintf(stderr, SIM_PROGRAM ": %s '%s'; see --help\n", what, text);
    return 2;
}

static bool number(const char *text, uint64_t *ret_number)
{
    char *end;
    errno = 0;
    *ret_number = strtoull(text, &end, 0);
    return errno == 0 && isdigit((unsigned char)text[0]) && *end == 0;
}

static int set_number(struct sim_options *options, const char *name, const char *text)
{
    unsigned parameter;
    uint64_t value;
    if (!draw_find(name, &parameter))
        return wrong("no such number, see --list:", name);
    if (!number(text, &value) || !bounds_allow(parameter, value)) {
        fprintf(stderr, SIM_PROGRAM ": %s is '%s', and may be ", name, text);
        bounds_print(parameter, stderr);
        fputc('\n', stderr);
        return 2;
    }
    options->overrides.set[parameter] = true;
    options->overrides.value[parameter] = value;
    return 0;
}

static int set_text(struct sim_options *options, const char *text)
{
    char name[64];
    const char *equals = strchr(text, '=');
    if (!equals || (size_t)(equals - text) >= sizeof(name))
        return wrong("not NAME=VALUE of --list:", text);
    memcpy(name, text, (size_t)(equals - text));
    name[equals - text] = 0;
    return set_number(options, name, equals + 1);
}

static int set_scene(struct sim_options *options, const char *name)
{
    uint64_t scene = 0;
    if (strcmp(name, "none") != 0 && !scene_find(name, &scene))
        return wrong("no such scene, see --list:", name);
    options->overrides.set[SIM_scene] = true;
    options->overrides.value[SIM_scene] = scene;
    return 0;
}

static int set_profile(struct sim_options *options, const char *name)
{
    return profile_find(name, &options->overrides.profile)
               ? 0
               : wrong("no such profile, see --list:", name);
}

static int set_seed(struct sim_options *options, const char *text)
{
    options->seed_is_given = number(text, &options->first_seed);
    return options->seed_is_given ? 0 : wrong("not a seed:", text);
}

static int set_draw(struct sim_options *options, const char *text)
{
    bool is_seed = number(text, &options->overrides.seed) && options->overrides.seed != 0;
    return is_seed ? 0 : wrong("not a seed above 0:", text);
}

static int replay_line(struct sim_options *options, const char *name, const char *text)
{
    if (!strcmp(name, "seed"))
        return set_seed(options, text);
    if (!strcmp(name, "draw"))
        return set_draw(options, text);
    if (!strcmp(name, "profile"))
        return set_profile(options, text);
    if (!strcmp(name, "commit")) {
        if (strcmp(text, LEAT_SIM_COMMIT) != 0)
            fprintf(stderr,
                    SIM_PROGRAM ": the replay file is of commit %s, this is %s: a seed means "
                                "something else there\n",
                    text, LEAT_SIM_COMMIT);
        return 0;
    }
    if (strcmp(name, "program") != 0)
        return set_number(options, name, text);
    return strcmp(text, SIM_PROGRAM) != 0 ? wrong("the replay file is another program's:", text)
                                          : 0;
}

/* Lines "name value", '#' begins a comment. */
static int replay_read(struct sim_options *options, const char *path)
{
    char line[512], name[64], text[64], more[2];
    FILE *file = fopen(path, "r");
    if (!file)
        return wrong("cannot be read:", path);
    int rc = 0;
    options->seed_is_given = false;
    while (rc == 0 && fgets(line, sizeof(line), file)) {
        int words = sscanf(line, "%63s %63s %1s", name, text, more);
        if (words < 1 || name[0] == '#')
            continue;
        rc = words == 2 ? replay_line(options, name, text)
                        : wrong("a line of the replay file is not a name and a value:", name);
    }
    if (rc == 0 && !options->seed_is_given) /* empty, a directory, anything else */
        rc = wrong("no replay file, it names no seed:", path);
    fclose(file);
    return rc;
}

void options_print(const struct sim_options *options, FILE *to)
{
    const struct sim_overrides *overrides = &options->overrides;
    if (overrides->seed != 0)
        fprintf(to, " --draw %" PRIu64, overrides->seed);
    if (overrides->profile != 0)
        fprintf(to, " --profile %s", profile_name(overrides->profile));
    for (unsigned i = 0; i < SIM_PARAMETER_COUNT; i++) {
        if (overrides->set[i])
            fprintf(to, " --set %s=%" PRIu64, draw_name(i), overrides->value[i]);
    }
}

bool replay_write(const char *path, uint64_t seed, const struct sim_overrides *overrides,
                  const char *comment)
{
    FILE *file = fopen(path, "w");
    if (!file)
        return false;
    fprintf(file,
            "# %s\nprogram " SIM_PROGRAM "\ncommit " LEAT_SIM_COMMIT "\nseed %" PRIu64
            "\nprofile %s\n",
            comment, seed, profile_name(overrides->profile));
    if (overrides->seed != 0)
        fprintf(file, "draw %" PRIu64 "\n", overrides->seed);
    for (unsigned i = 0; i < SIM_PARAMETER_COUNT; i++) {
        if (overrides->set[i])
            fprintf(file, "%s %" PRIu64 "\n", draw_name(i), overrides->value[i]);
    }
    return fclose(file) == 0;
}

static int list(const struct sim_options *options)
{
    if (options->seed_is_given) {
        world_begin(options->first_seed);
        draw_make(&options->overrides);
    }
    for (unsigned i = 0; i < SIM_PARAMETER_COUNT; i++) {
        printf("%-18s ", draw_name(i));
        if (options->seed_is_given)
            printf("%-10" PRIu64 " ", draw_value(i));
        printf("%s (", draw_text(i));
        bounds_print(i, stdout);
        printf(")\n");
    }
    printf("\nprofiles:\n");
    profiles_list(stdout);
    printf("\nscenes, one in half of the seeds:\n");
    scenes_list(stdout);
    return -1;
}

static int option_take(struct sim_options *options, int option, const char *text)
{
    uint64_t value = 0;
    bool counts = strchr("njmlK", option) != NULL;
    if (counts && (!number(text, &value) || value == 0 || value > UINT32_MAX))
        return wrong("not a number from 1 to 4294967295:", text);
    switch (option) {
    case 's':
        return set_seed(options, text);
    case 'n':
        options->seed_count = value;
        return 0;
    case 'j':
        options->jobs = (unsigned)value;
        return 0;
    case 'm':
        options->failures_max = value;
        return 0;
    case 'l':
        options->seconds_max = (unsigned)value;
        return 0;
    case 'r':
        return replay_read(options, text);
    case 'S':
        return set_text(options, text);
    case 'D':
        return set_draw(options, text);
    case 't':
        options->twice = true;
        return 0;
    case 'p':
        return set_profile(options, text);
    case 'c':
        return set_scene(options, text);
    case 'k':
        options->shrunk_path = text;
        return 0;
    case 'K':
        options->shrink_seconds = (unsigned)value;
        return 0;
    case 'N':
        options->no_shrink = true;
        return 0;
    case 'x':
        if (options->excepted_count == sizeof(options->excepted) / sizeof(options->excepted[0]))
            return wrong("too many exceptions:", text);
        options->excepted[options->excepted_count++] = text;
        return 0;
    case 'T':
        options->trace = true;
        return 0;
    case 'J':
        options->json = true;
        return 0;
    default:
        return 2;
    }
}

int options_read(int argc, char **argv, struct sim_options *ret_options)
{
    int option, rc = 0;
    bool lists = false;
    *ret_options = (struct sim_options){
        .seed_count = 1, .jobs = 1, .failures_max = 1, .seconds_max = 60, .shrink_seconds = 300};
    while (rc == 0 && (option = getopt_long(argc, argv, "s:n:j:r:S:tp:c:k:m:x:l:Th", long_options,
                                            NULL)) != -1) {
        if (option == 'h') {
            fputs(usage, stdout);
            return -1;
        }
        if (option == 'L')
            lists = true;
        else
            rc = option_take(ret_options, option, optarg);
    }
    if (rc == 0 && optind < argc)
        rc = wrong("not an option:", argv[optind]);
    if (rc == 0 && bounds_contradict(&ret_options->overrides, stderr))
        rc = 2;
    if (rc == 0 && ret_options->twice)
        ret_options->jobs = 1; /* one after the other: the first is compared with the second */
    return rc == 0 && lists ? list(ret_options) : rc;
}
