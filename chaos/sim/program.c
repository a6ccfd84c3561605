/* chaos/sim/program.c - Arguments, the loop over seeds, the report. */
#include "chaos/sim/program.h"

#include <inttypes.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/attr.h"
#include "base/check.h"
#include "base/slice.h"

enum { MINIMISE_RUNS = 400 };

struct arguments {
    uint64_t seed, count;
    double seconds; /* 0 = no limit */
    bool once, text, minimise;
    const char *scenario;
    const char
        *seeds; /* a file with one seed at the start of each line; NULL: seed, seed + 1, .. */
    const char *sets[32];
    size_t set_count;
};

uint64_t *sim_column_in(void *options, const struct sim_column *column)
{
    return (uint64_t *)(void *)((uint8_t *)options + column->offset);
}

uint64_t sim_maybe(struct prng *p, double chance, uint64_t low, uint64_t high)
{
    bool present = prng_chance(p, chance);
    uint64_t value = prng_range(p, low, high); /* always drawn, so that the stream does not shift */

    return present ? value : 0;
}

void sim_print_columns(const struct sim_column *columns, uint64_t seed, void *options, void *drawn,
                       FILE *f)
{
    fprintf(f, "--seed %" PRIu64, seed);
    for (const struct sim_column *c = columns; c->name != NULL; c++)
        if (*sim_column_in(drawn, c) != *sim_column_in(options, c))
            fprintf(f, " --set %s=%" PRIu64, c->name, *sim_column_in(options, c));
    fputc('\n', f);
}

static int usage(const struct sim_program *p)
{
    fprintf(stderr,
            "usage: %s [--seed N] [--count M] [--seeds FILE] [--seconds S] [--once] [--text] "
            "[--minimise] [--set column=n]%s\n",
            p->name, p->scenario == NULL ? "" : " [--scenario FILE]");
    return 2;
}

static bool parse(int argc, char **argv, struct arguments *a)
{
    *a = (struct arguments){ .seed = 1, .count = 1 };
    for (int i = 1; i < argc; i++) {
        const char *next = i + 1 < argc ? argv[i + 1] : NULL;

        if (strcmp(argv[i], "--once") == 0)
            a->once = true;
        else if (strcmp(argv[i], "--text") == 0)
            a->text = true;
        else if (strcmp(argv[i], "--minimise") == 0)
            a->minimise = true;
        else if (next == NULL)
            return false;
        else if (strcmp(argv[i], "--seed") == 0)
            a->seed = strtoull(argv[++i], NULL, 0);
        else if (strcmp(argv[i], "--count") == 0)
            a->count = strtoull(argv[++i], NULL, 0);
        else if (strcmp(argv[i], "--seeds") == 0)
            a->seeds = argv[++i];
        else if (strcmp(argv[i], "--seconds") == 0)
            a->seconds = strtod(argv[++i], NULL);
        else if (strcmp(argv[i], "--scenario") == 0)
            a->scenario = argv[++i];
        else if (strcmp(argv[i], "--set") == 0 && a->set_count < ARRAY_LEN(a->sets))
            a->sets[a->set_count++] = argv[++i];
        else
            return false;
    }
    return true;
}

static bool apply_sets(const struct sim_program *p, const struct arguments *a)
{
    for (size_t i = 0; i < a->set_count; i++) {
        const char *set = a->sets[i];
        size_t len = strcspn(set, "=");
        const struct sim_column *c = p->columns;

        while (c->name != NULL && !slice_equal(slice_of(set, len), slice_of_str(c->name)))
            c++;
        if (c->name == NULL || set[len] != '=')
            return false;
        *sim_column_in(p->options, c) = strtoull(set + len + 1, NULL, 0);
    }
    return true;
}

static double seconds_now(void)
{
    struct timespec t;

    (void)clock_gettime(CLOCK_MONOTONIC, &t); /* cannot fail for this clock */
    return (double)t.tv_sec + (double)t.tv_nsec / 1e9;
}

static void report(const struct sim_program *p, const struct arguments *a, uint64_t seed,
                   struct sim_outcome *r)
{
    printf("seed %" PRIu64 " FAILED at %.6f s: %s\n", seed, (double)r->failed_at / (double)NS_PER_S,
           r->violation);
    if (a->minimise) {
        p->minimise(MINIMISE_RUNS, r);
        printf("smallest: %s\n", r->violation);
    }
    printf("again: %s --text --once ", p->name);
    if (a->scenario != NULL)
        printf("--scenario %s ", a->scenario);
    p->print(stdout);
}

/* Runs a seed twice.  false: it failed; the failure is printed. */
static bool run_seed(const struct sim_program *p, const struct arguments *a, uint64_t seed,
                     struct sim_outcome *out)
{
    struct sim_outcome second;

    p->run(a->text ? stdout : NULL, out);
    p->count();
    if (out->failed) {
        report(p, a, seed, out);
        return false;
    }
    if (a->once)
        return true;
    p->run(NULL, &second);
    if (out->hash == second.hash)
        return true;
    printf("seed %" PRIu64 " FAILED: two runs differ\n", seed);
    return false;
}

/* The next seed of the file; false: the end. */
static bool read_seed(FILE *f, uint64_t *seed)
{
    char line[256], *end = line;

    while (end == line) {
        if (fgets(line, sizeof(line), f) == NULL)
            return false;
        *seed = strtoull(line, &end, 10);
    }
    return true;
}

int sim_main(const struct sim_program *p, int argc, char **argv)
{
    double begun = seconds_now(), took, simulated = 0;
    struct sim_outcome out;
    struct arguments a;
    uint64_t done = 0, seed;
    FILE *seeds = NULL;
    bool failed = false;

    CHECK(sodium_init() >= 0); /* which chooses the quick ciphers, as in a daemon */
    if (!parse(argc, argv, &a) || (a.scenario != NULL && p->scenario == NULL))
        return usage(p);
    if (a.scenario != NULL && !p->scenario(a.scenario))
        return 2; /* the error is printed already */
    if (a.seeds != NULL && (seeds = fopen(a.seeds, "r")) == NULL) {
        perror(a.seeds);
        return 2;
    }
    while (!failed && (seeds != NULL || done < a.count) &&
           (a.seconds <= 0 || seconds_now() - begun <= a.seconds)) {
        seed = a.seed + done;
        if (seeds != NULL && !read_seed(seeds, &seed))
            break;
        p->draw(seed);
        if (!apply_sets(p, &a))
            return usage(p);
        failed = !run_seed(p, &a, seed, &out);
        simulated += (double)out.simulated / (double)NS_PER_S;
        done++;
    }
    if (seeds != NULL)
        (void)fclose(seeds); /* only read */
    if (failed)
        return 1;
    took = seconds_now() - begun;
    printf("%" PRIu64 " seeds ok in %.1f s: %.1f seeds/s, %.0f s simulated (%.0fx, %s), ", done,
           took, (double)done / took, simulated, simulated / took,
           a.once ? "each once" : "each twice");
    p->totals();
    return 0;
}
