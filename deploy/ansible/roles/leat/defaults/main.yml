# SPDX-License-Identifier: Apache-2.0
# Required: leat_cluster (a UUID), and for each host leat_id and leat_ip. An id is never used twice.
leat_rack: ""
leat_joins: false  # the host is added to a running cluster
leat_replaces: 0  # the id of the node that the host takes over from

# A directory on the controller with the packages of one version, from tools/package.sh.
leat_packages: "{{ playbook_dir }}/../../dist"
leat_allow_downgrade: false  # they may be older than the installed ones; only before the feature level is raised

leat_encrypt: true  # two runs of upgrade.yml turn it on in a cluster that runs without it
# A directory on the controller for the CA and the nodes' certificates and keys. Keep it secret, and back it up.
leat_certificates: "{{ inventory_dir }}/certificates/{{ leat_cluster }}"

leat_net: {kind: udp}  # the section net of leat.yaml(5)
leat_cores: []  # one dedicated core for each worker; selects the rack profile
leat_data_dir: /var/lib/leat/data
leat_metrics: ""  # metrics.listen
leat_keeper_metrics: ""  # ADDRESS:PORT
leat_keeper_options: ""  # see leat-keeper(8)
leat_client_gids: []  # groups whose members may use the node
leat_settings: {}  # any other keys of leat.yaml(5), merged over the rest

leat_sql: false  # run leat-sql beside the node
leat_sql_listen: 127.0.0.1:3306
leat_sql_metrics: ""  # ADDRESS:PORT
leat_sql_options: ""  # further options of leat-sql(8)
leat_kv: false
leat_kv_listen: 127.0.0.1:6379
leat_kv_metrics: ""
leat_kv_options: ""
leat_kafka: false
leat_kafka_listen: 127.0.0.1:9092
leat_kafka_metrics: ""
leat_kafka_options: ""
leat_grpc: false
leat_grpc_listen: 127.0.0.1:50051
leat_grpc_metrics: ""
leat_grpc_options: ""
# An address beyond loopback needs the next three. The files are on the controller.
leat_gateway_tls_cert: ""
leat_gateway_tls_key: ""
# A user has the grants of its uid. Without a uid it gets an unused one, which has none.
leat_gateway_users: []  # of {name, password, uid}; missing users are added, others are not changed

# For a standby site, whose hosts are the group leat_standby. Followers connect to a host's leat_standby_address.
# Its default is leat_ip with udp, and otherwise the address that Ansible uses.
leat_standby_port: 7500  # TCP
leat_standby_metrics: ""  # ADDRESS:PORT of the host's server or follower
leat_server_options: ""  # further options of leat standby serve, such as --pause 20ms
leat_follower_options: ""  # and of leat standby follow, such as --interval 200ms; not --dir
leat_switch_timeout: 1m  # how long switch.yml waits for the standby to have everything
# Give these with -e, and keep them out of the inventory.
leat_end_drill: false  # drill.yml ends the drill
leat_main_is_off: false  # for promote.yml: every node of the main site is off, and stays off
leat_accept_loss: false  # for promote.yml: go on although every host has damage
leat_main_servers: ""  # for promote.yml: IP:PORT,... of the main site's servers, if their names no longer resolve
leat_wipe: ""  # for failback.yml: the hosts whose old nodes it may delete, such as db1,db2,db3

leat_huge_pages: "{{ 512 if leat_net.kind == 'pci' else 0 }}"  # of 2 MiB
leat_disable_numa_balancing: false
# The next four need leat_cores. leat doctor says which of them a host needs.
leat_interrupt_cores: []  # the cores that take interrupts, from the next boot on
leat_offline_cores: []  # the sibling threads of leat_cores, to take them offline
leat_disable_deep_idle: false  # no core enters a C-state that takes more than 10 us to leave
leat_clock_source: ""  # such as tsc; empty: the kernel's choice
leat_health_seconds: 600  # how long a play waits for a healthy cluster
leat_move_timeout: 24h  # and for a new node's replicas
