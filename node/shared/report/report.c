/* Defines the field tables of the reports of nodes. */
#include "node/shared/report/report.h"

FIELDS_ENUM_DEFINE(node_route, NODE_ROUTE_LIST);
FIELDS_DEFINE(node_path, NODE_PATH_FIELDS);
FIELDS_DEFINE(refused_source, REFUSED_SOURCE_FIELDS);
FIELDS_ENUM_DEFINE(refusal_cause, REFUSAL_CAUSE_LIST);
FIELDS_DEFINE(refused_link, REFUSED_LINK_FIELDS);
FIELDS_DEFINE(node_report, NODE_REPORT_FIELDS);
FIELDS_ENUM_DEFINE(probe_result, PROBE_RESULT_LIST);
FIELDS_DEFINE(node_probe, NODE_PROBE_FIELDS);
FIELDS_DEFINE(survey, SURVEY_FIELDS);
