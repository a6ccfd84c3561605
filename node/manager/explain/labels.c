/* Reports the labels below "shoal." that have no effect, because they are unknown or misplaced. */
#include "node/shared/object/labels.h"

#include <errno.h>

#include "node/manager/explain/impl.h"
#include "node/manager/explain/labels.h"
#include "node/manager/plan/nodes.h"
#include "node/manager/policy/data_versions.h"

/* A canary's check and a replaced secret or config only repeat the labels of another object. */
static int warn_of(unsigned kind, const struct object *o, struct str_list *out)
{
    if (kind == OBJECT_SERVICE)
        return object_service(o)->pending_delete || !id_is_none(&object_service(o)->checks)
                   ? 0
                   : labels_warn_of_service(&object_service(o)->spec, out);
    if (kind == OBJECT_CLUSTER)
        return labels_warn(&object_cluster(o)->spec.labels, LABEL_ON_CLUSTER, out);
    if (kind == OBJECT_NODE)
        return labels_warn(&object_node(o)->spec.labels, LABEL_ON_NODE, out);
    if (kind == OBJECT_NETWORK)
        return labels_warn(&object_network(o)->spec.labels, LABEL_ON_NETWORK, out);
    if (!str_is_empty(rotation_of(kind, o)->replaced_by))
        return 0;
    return labels_warn(kind == OBJECT_SECRET ? &object_secret(o)->spec.labels
                                             : &object_config(o)->spec.labels,
                       LABEL_ON_SECRET, out);
}

void health_check_labels(const struct store *s, struct cluster_health *out)
{
    static const unsigned kinds[] = { OBJECT_CLUSTER, OBJECT_NODE,   OBJECT_SERVICE,
                                      OBJECT_NETWORK, OBJECT_SECRET, OBJECT_CONFIG };
    struct store_iter it;
    size_t listed = 0;

    for (const unsigned *kind = kinds; kind < kinds + ARRAY_LEN(kinds); kind++)
        for (const struct object *o = store_first(s, *kind, &it); o != NULL; o = store_next(&it)) {
            struct str_list texts = { 0 };

            if (warn_of(*kind, o, &texts) < 0)
                out->err = -ENOMEM;
            for (size_t i = 0; i < texts.count; i++)
                if (++listed > LABEL_FINDINGS_MAX && !out->is_unlimited)
                    out->findings_left_out++;
                else
                    finding_add(out, FINDING_LABEL, &o->id, "%s %s: %s", object_kind_text(*kind),
                                *kind == OBJECT_NODE ? node_name(object_node(o))
                                                     : str_or(object_name(*kind, o), o->id.text),
                                texts.items[i]);
            str_list_clear(&texts);
        }
}
