# SPDX-License-Identifier: Apache-2.0
# The manual as a web site: `mkdocs build --strict`. A new page goes into this nav and into docs/README.md.
site_name: Leat
use_directory_urls: false # so that the site also opens from a folder
theme:
  name: mkdocs
  highlightjs: false # it would load a script from another site
hooks:
  - tools/mkdocs_hook.py
nav:
  - Index: README.md
  - Start:
      - start/install.md
      - start/guide.md
      - start/order-book.md
  - Concepts:
      - concepts/concepts.md
      - concepts/guarantees.md
      - concepts/choosing.md
  - Develop:
      - develop/services.md
      - develop/debugging.md
      - develop/recipes.md
      - develop/topics.md
      - develop/bindings.md
      - develop/python.md
      - develop/java.md
      - develop/go.md
      - develop/rust.md
      - develop/cpp.md
      - develop/aeron.md
  - Gateways:
      - gateways/gateways.md
      - gateways/grpc.md
      - gateways/kafka.md
      - gateways/kafka-migration.md
      - gateways/sql.md
      - gateways/sql-tuning.md
      - gateways/kv.md
  - Operate:
      - operate/deployment.md
      - operate/client-nodes.md
      - operate/hardware.md
      - operate/benchmarking.md
      - operate/security.md
      - operate/audit.md
      - operate/monitoring.md
      - operate/operations.md
      - operate/service-operations.md
      - operate/tiering.md
      - operate/backup.md
      - operate/standby.md
      - operate/upgrades.md
      - operate/advisories.md
      - operate/troubleshooting.md
  - Reference:
      - reference/glossary.md
      - reference/c-examples.md
      - reference/errors.md
      - reference/bindings.md
      - reference/api-c.md
      - reference/api-python.md
      - reference/api-java.md
      - reference/api-go.md
      - reference/api-rust.md
      - reference/api-cpp.md
      - reference/services.md
      - reference/topics.md
      - reference/single-log-services.md
      - reference/grpc-limits.md
      - reference/kafka-settings.md
      - reference/kv-commands.md
      - reference/sql-dialect.md
      - reference/sql-tables.md
      - reference/sql-values.md
      - reference/configuration.md
      - reference/cards.md
      - reference/metrics.md
      - reference/problems.md
      - reference/audit-lines.md
      - reference/limits.md
      - reference/performance.md
  - Internals:
      - internals/README.md
      - adr/README.md
