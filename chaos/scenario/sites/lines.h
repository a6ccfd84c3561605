/* chaos/scenario/sites/lines.h - Parses the lines of a scenario that describe its network topology.
 * Private to chaos/scenario. */
#ifndef CHAOS_SCENARIO_SITES_LINES_H
#define CHAOS_SCENARIO_SITES_LINES_H

#include "chaos/scenario/words.h"

/* All: ERR_INVALID, ERR_TOO_LARGE */
NODISCARD int internet_line_parse(struct scenario *s, struct words *w, struct errmsg *why);
NODISCARD int site_line_parse(struct scenario *s, struct words *w, struct errmsg *why);
NODISCARD int network_line_parse(struct scenario *s, struct words *w, struct errmsg *why);

/* What one line cannot know; also the sites that faults name. */
NODISCARD int topology_check(const struct scenario *s, struct errmsg *why);

#endif /* CHAOS_SCENARIO_SITES_LINES_H */
