/* SPDX-License-Identifier: Apache-2.0
 *
 * The one verdict on a service, for leat service, leat health, leat top and leat-keeper. See
 * health.h. Tests: tests/apps/test_service_cli.py.
 */
#ifndef LEAT_APPS_HEALTH_SERVICE_H
#define LEAT_APPS_HEALTH_SERVICE_H

#include "health/health.h"
#include "store/survey.h"

/* The cluster's report, which the caller deletes. It is empty if the node does not answer, and a
 * survey then fails by itself. */
cJSON *health_ask(const char *socket);
/* survey_take(), and also what the cluster's `report` means for the service's calls. */
int health_survey(struct survey *survey, const char *socket, const struct listed_service *service,
                  const cJSON *report, uint64_t timeout_ns);

#endif
