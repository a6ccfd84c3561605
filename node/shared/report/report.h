/* node/shared/report/report.h - Describes what only a node knows of its health, and a manager's requests for it.
 *
 * Reports are made on request and never stored, so they cost an idle cluster nothing. They come
 * from other nodes: any value is possible. */
#ifndef NODE_SHARED_REPORT_REPORT_H
#define NODE_SHARED_REPORT_REPORT_H

#include "node/shared/https/served.h"
#include "node/shared/object/asked_paths.h"
#include "node/shared/object/crash_times.h"
#include "node/shared/object/port_conflict.h"
#include "node/shared/report/usage.h"

#define REPORT_PATHS_MAX 64 /* those that are not direct come first */
#define SURVEY_NODES_MAX 16384

#define NODE_ROUTE_LIST(E)       \
    E(ROUTE_NONE, 0, "none")     \
    E(ROUTE_DIRECT, 1, "direct") \
    E(ROUTE_RELAY, 2, "relay")   \
    E(ROUTE_TCP, 3, "tcp")
FIELDS_ENUM(node_route, NODE_ROUTE_LIST);

/* How containers' traffic reaches another node. */
#define NODE_PATH_FIELDS(X, S)                                                        \
    X(S, 1, ID, ANY, node, "NodeID", OPTIONAL)                                        \
    X(S, 2, STR, LEN(256), name, "Hostname", ALWAYS)                                  \
    X(S, 3, ENUM, node_route, route, "Route", ALWAYS)                                 \
    X(S, 4, STR, LEN(256), via, "Via", OPTIONAL) /* its address, or a relay's name */ \
    X(S, 5, U64, ANY, rtt_us, "RoundTripMicroseconds", OPTIONAL)                      \
    X(S, 6, U32, ANY, mtu, "MTU", OPTIONAL)                                           \
    X(S, 7, STR, LEN(256), reason, "Reason", OPTIONAL) /* why it is not direct */
FIELDS_STRUCT(node_path, NODE_PATH_FIELDS);

/* Connections to a service's tasks on the node that no rule allows. */
#define REPORT_REFUSED_MAX 32
#define REFUSED_SOURCE_FIELDS(X, S)                                                     \
    X(S, 1, STR, LEN(64), service, "Service", ALWAYS)                                   \
    X(S, 2, STR, LEN(64), source, "Source", ALWAYS) /* a service, or else an address */ \
    X(S, 3, STR, LEN(8), protocol, "Protocol", ALWAYS)                                  \
    X(S, 4, U32, ANY, port, "Port", ALWAYS)                                             \
    X(S, 5, U64, ANY, count, "Count", ALWAYS)                                           \
    X(S, 6, BOOL, ANY, is_audit, "Audit", OPTIONAL) /* they were accepted */
FIELDS_STRUCT(refused_source, REFUSED_SOURCE_FIELDS);

#define REFUSAL_CAUSE_LIST(E)                                                       \
    E(REFUSAL_DATE, 0, "date")     /* of a certificate, by one of the two clocks */ \
    E(REFUSAL_LAPSED, 1, "lapsed") /* too far even for a renewal */                 \
    E(REFUSAL_NO_MEMBER, 2, "no_member")                                            \
    E(REFUSAL_ROOT, 3, "root")
FIELDS_ENUM(refusal_cause, REFUSAL_CAUSE_LIST);

/* A link to another node that one of the two has refused lately. */
#define REFUSED_LINK_FIELDS(X, S)                        \
    X(S, 1, ID, ANY, node, "NodeID", OPTIONAL)           \
    X(S, 2, STR, LEN(256), name, "Name", ALWAYS)         \
    X(S, 3, ENUM, refusal_cause, cause, "Cause", ALWAYS) \
    X(S, 4, BOOL, ANY, is_by_peer, "ByPeer", OPTIONAL)
FIELDS_STRUCT(refused_link, REFUSED_LINK_FIELDS);

/* A standalone container that has failed lately. */
#define REPORT_CRASHED_MAX 32
#define CRASHED_CONTAINER_FIELDS(X, S)                                     \
    X(S, 1, STR, LEN(256), name, NULL, OPTIONAL)                           \
    X(S, 2, I64, ANY, exit_code, NULL, OPTIONAL) /* of its last failure */ \
    X(S, 3, STRUCT, crash_times, times, NULL, OPTIONAL)
FIELDS_STRUCT(crashed_container, CRASHED_CONTAINER_FIELDS);

/* Adds a failure. A full list forgets the container whose last failure is the oldest.  -ENOMEM */
NODISCARD int crashed_containers_add(struct crashed_container_list *all, const char *name,
                                     wall_ns at, int exit_code, bool is_out_of_memory);

/* A published TCP port on which the program of a service or standalone container does not listen. */
#define REPORT_MISDIRECTED_MAX 32
#define MISDIRECTED_PORT_FIELDS(X, S)                                          \
    X(S, 1, STR, LEN(256), name, "Name", ALWAYS)                               \
    X(S, 2, BOOL, ANY, is_standalone, "Standalone", OPTIONAL)                  \
    X(S, 3, U32, ANY, port, "TargetPort", ALWAYS)                              \
    X(S, 4, STR, LEN(64), address, "ListenAddress", OPTIONAL) /* none = all */ \
    X(S, 5, U32, ANY, listen_port, "ListenPort", ALWAYS)
FIELDS_STRUCT(misdirected_port, MISDIRECTED_PORT_FIELDS);

/* Reports a DNS name whose external address lies in the subnet of one of a container's networks.
 * The container treats such an address as local, and so cannot reach the external host. */
#define REPORT_HIDDEN_MAX 8
#define HIDDEN_NAME_FIELDS(X, S)                      \
    X(S, 1, STR, LEN(256), name, "Name", ALWAYS)      \
    X(S, 2, STR, LEN(64), address, "Address", ALWAYS) \
    X(S, 3, STR, LEN(256), network, "Network", ALWAYS)
FIELDS_STRUCT(hidden_name, HIDDEN_NAME_FIELDS);

#define NODE_REPORT_FIELDS(X, S)                                                                  \
    X(S, 1, TIME, ANY, time, "Time", OPTIONAL)                                                    \
    X(S, 2, U64, ANY, load, "LoadPercent", OPTIONAL) /* of one minute, per CPU */                 \
    X(S, 3, U64, ANY, memory, "MemoryBytes", OPTIONAL)                                            \
    X(S, 4, U64, ANY, memory_free, "MemoryFreeBytes", OPTIONAL)                                   \
    X(S, 5, U64, ANY, disk, "DiskBytes", OPTIONAL) /* of the state directory; 0: unknown */       \
    X(S, 6, U64, ANY, disk_free, "DiskFreeBytes", OPTIONAL)                                       \
    X(S, 7, BOOL, ANY, lacks_inodes, "LacksInodes", OPTIONAL)                                     \
    X(S, 8, TIME, ANY, cert_start, "CertificateStart", OPTIONAL)                                  \
    X(S, 9, TIME, ANY, cert_end, "CertificateEnd", OPTIONAL)                                      \
    X(S, 10, U64, ANY, applied, "AppliedIndex", OPTIONAL) /* of a manager's log */                \
    X(S, 11, BOOL, ANY, lacks_manager, "LacksManager", OPTIONAL)                                  \
    X(S, 12, STR, LEN(64), duplicate, "DuplicateAt", OPTIONAL)       /* has the same identity */  \
    X(S, 13, STR, LEN(64), foreign_addr, "ForeignAddress", OPTIONAL) /* on no interface */        \
    X(S, 14, STR, LEN(64), silent_addr, "SilentAddress", OPTIONAL)   /* gets no gossip */         \
    /* Tag 15 is reserved. */                                                                     \
    X(S, 16, U32, ANY, data_port, "DataPort", OPTIONAL)                                           \
    X(S, 17, STR, LEN(1024), firewall_error, "FirewallError", OPTIONAL)                           \
    X(S, 18, STR, LEN(64), unrouted4, "UnroutedIPv4", OPTIONAL) /* "from eth0 to eth1" */         \
    X(S, 19, STR, LEN(64), unrouted6, "UnroutedIPv6", OPTIONAL)                                   \
    X(S, 30, LIST, OF(node_path, REPORT_PATHS_MAX), paths, "Paths", OPTIONAL)                     \
    X(S, 31, U64, ANY, paths_left_out, "PathsLeftOut", OPTIONAL)                                  \
    X(S, 32, U64, ANY, relayed_bytes, "RelayedBytes", OPTIONAL)        /* between other nodes */  \
    X(S, 33, U64, ANY, relay_refused, "RelayRefusedPackets", OPTIONAL) /* by its limit */         \
    X(S, 34, U64, ANY, peers_cut, "NodesWithoutPath", OPTIONAL)                                   \
    X(S, 35, STR, LEN(256), relayed_manager, "RelayedManager", OPTIONAL) /* via a third */        \
    X(S, 36, BOOL, ANY, is_refused, "RefusedByManagers", OPTIONAL)                                \
    X(S, 38, STR, LEN(640), fault, "Fault", OPTIONAL) /* the evidence for a condition */          \
    X(S, 37, LIST, OF(refused_link, REPORT_REFUSED_MAX), refused_links, "RefusedLinks", OPTIONAL) \
    X(S, 40, STRUCT, served, https, "HTTPS", OPTIONAL) /* by its task of the proxy */             \
    X(S, 50, LIST, OF(refused_source, REPORT_REFUSED_MAX), refused, "RefusedByRules", OPTIONAL)   \
    X(S, 60, LIST, OF(port_conflict, PORT_CONFLICTS_MAX), ports, "PortConflicts", OPTIONAL)       \
    X(S, 61, LIST, OF(misdirected_port, REPORT_MISDIRECTED_MAX), misdirected, "MisdirectedPorts", \
      OPTIONAL)                                                                                   \
    X(S, 62, LIST, OF(hidden_name, REPORT_HIDDEN_MAX), hidden_names, "HiddenNames", OPTIONAL)     \
    X(S, 71, OPT_U64, ANY, grants, NULL, OPTIONAL)   /* how many a manager has */                 \
    X(S, 72, U64, ANY, newest_grant, NULL, OPTIONAL) /* the index of its entry in the log */      \
    X(S, 70, LIST, OF(crashed_container, REPORT_CRASHED_MAX), crashed, NULL, OPTIONAL)
FIELDS_STRUCT(node_report, NODE_REPORT_FIELDS);

/* The question which of these volumes Docker has on a node's machine, and which of these paths it lacks. */
#define DOCKER_VOLUMES_MAX 256
#define DOCKER_QUESTION_FIELDS(X, S)                                             \
    X(S, 1, LIST_STR, COUNT_LEN(DOCKER_VOLUMES_MAX, 253), names, NULL, OPTIONAL) \
    X(S, 2, LIST_STR, COUNT_LEN(ASKED_PATHS_MAX, ASKED_PATH_LEN_MAX), paths, "Paths", OPTIONAL)
FIELDS_STRUCT(docker_question, DOCKER_QUESTION_FIELDS);

#define DOCKER_VOLUME_FIELDS(X, S)                 \
    X(S, 1, STR, LEN(253), name, NULL, OPTIONAL)   \
    X(S, 2, U64, ANY, size, NULL, OPTIONAL)        \
    X(S, 3, TIME, ANY, written_at, NULL, OPTIONAL) \
    X(S, 4, BOOL, ANY, is_partial, NULL, OPTIONAL) /* not all its files were counted */
FIELDS_STRUCT(docker_volume, DOCKER_VOLUME_FIELDS);

/* The answer lists only volumes that are not empty, and the paths that are missing: absent_path.h. */
#define DOCKER_VOLUMES_FIELDS(X, S)                                                           \
    X(S, 1, LIST, OF(docker_volume, DOCKER_VOLUMES_MAX), list, NULL, OPTIONAL)                \
    X(S, 2, LIST_STR, COUNT_LEN(ASKED_PATHS_MAX, ASKED_PATH_LEN_MAX), absent, NULL, OPTIONAL) \
    X(S, 3, LIST_STR, COUNT_LEN(ASKED_PATHS_MAX, ASKED_PATH_LEN_MAX), away, NULL, OPTIONAL)   \
    /* Those of the names that Shoal's own volumes on that node have. */                      \
    X(S, 4, LIST_STR, COUNT_LEN(DOCKER_VOLUMES_MAX, 253), of_shoal, NULL, OPTIONAL)
FIELDS_STRUCT(docker_volumes, DOCKER_VOLUMES_FIELDS);

#define PROBE_RESULT_LIST(E)           \
    E(PROBE_NO_ANSWER, 0, "no_answer") \
    E(PROBE_ANSWERED, 1, "answered") /* The number 2 is reserved. */
FIELDS_ENUM(probe_result, PROBE_RESULT_LIST);

/* One request for a report, or with `wants_usage` for that instead. Times and index are those of the node that asked. */
#define NODE_PROBE_FIELDS(X, S)                                                                 \
    X(S, 1, ID, ANY, node, "NodeID", OPTIONAL)                                                  \
    X(S, 2, STR, ANY, name, "Hostname", ALWAYS)                                                 \
    X(S, 3, ENUM, probe_result, result, "Result", ALWAYS)                                       \
    X(S, 4, STRUCT, node_report, report, "Report", ALWAYS)                                      \
    X(S, 5, TIME, ANY, asked_at, NULL, OPTIONAL)                                                \
    X(S, 6, TIME, ANY, answered_at, NULL, OPTIONAL)                                             \
    X(S, 7, U64, ANY, applied, NULL, OPTIONAL)                                                  \
    X(S, 8, OPT, usage_request, wants_usage, NULL, OPTIONAL)                                    \
    X(S, 9, STRUCT, node_usage, usage, NULL, OPTIONAL)                                          \
    X(S, 10, OPT, port_question, wants_ports, NULL, OPTIONAL) /* the report has only `ports` */ \
    X(S, 11, OPT, docker_question, wants_docker, NULL, OPTIONAL)                                \
    X(S, 12, STRUCT, docker_volumes, docker, NULL, OPTIONAL)                                    \
    X(S, 13, BOOL, ANY, is_own, NULL, OPTIONAL) /* with `wants_docker`: of the node that asks */
FIELDS_STRUCT(node_probe, NODE_PROBE_FIELDS);

#define SURVEY_FIELDS(X, S) \
    X(S, 1, LIST, OF(node_probe, SURVEY_NODES_MAX), probes, "NodeReports", ALWAYS)
FIELDS_STRUCT(survey, SURVEY_FIELDS);

#endif /* NODE_SHARED_REPORT_REPORT_H */
