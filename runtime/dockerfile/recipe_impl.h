/* runtime/dockerfile/recipe_impl.h - Declares what the files that plan instructions share. */
#ifndef RUNTIME_DOCKERFILE_RECIPE_IMPL_H
#define RUNTIME_DOCKERFILE_RECIPE_IMPL_H

#include "runtime/dockerfile/recipe.h"

/* An instruction that is being planned. */
struct planning {
    struct reading *r;
    struct recipe *recipe;
    struct stage *stage;
    const struct instruction *in;
    struct step step;
};

/* recipe.c */
char *planning_expand(const struct planning *p, const char *word); /* accepts NULL */
char *planning_place(const struct planning *p,
                     const char *word); /* of from=WORD; plans that stage */
bool planning_flag(const struct planning *p, const char *name, const char *value); /* NULL: false */

void recipe_run(struct planning *p);
void recipe_copy(struct planning *p);

#endif /* RUNTIME_DOCKERFILE_RECIPE_IMPL_H */
