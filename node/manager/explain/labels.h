/* node/manager/explain/labels.h - Limits the findings about labels that have no effect. */
#ifndef NODE_MANAGER_EXPLAIN_LABELS_H
#define NODE_MANAGER_EXPLAIN_LABELS_H

/* One mistake in a template can be on every service, and must not crowd out other warnings. A report only
 * counts the findings beyond this limit, even if it is not full. */
#define LABEL_FINDINGS_MAX 16

#endif /* NODE_MANAGER_EXPLAIN_LABELS_H */
