scope: db
name: ${instance:name}
etcd:
  hosts: ${services:etcd.peers:<address>:2379}
restapi:
  listen: ${instance:host}:${ports:api}
  connect_address: ${instance:address}:${ports:api}
  authentication: { username: patroni, password: "${secrets:${env:app.name}/patroni}" }

postgresql:
  listen: ${instance:host}:${ports:sql}
  connect_address: ${instance:address}:${ports:sql}
  data_dir: ${volumes:data}/pg
  pgpass: ${instance:folder}/patroni.pgpass
  use_unix_socket: true
  use_unix_socket_repl: true
  use_pg_rewind: true
  basebackup: { checkpoint: fast }
  authentication:
    superuser: { username: postgres, password: "${secrets:${env:app.name}/postgres}" }
    replication: { username: replicator, password: "${secrets:${env:app.name}/replicator}" }
  pg_hba:
    - local all all scram-sha-256
    - local replication replicator scram-sha-256
    - host all all all scram-sha-256
    - host replication replicator all scram-sha-256
  parameters:
    unix_socket_directories: ${instance:folder}
    unix_socket_permissions: "0700"
    archive_mode: "on"
    archive_command: pgbackrest archive-push %p
    archive_timeout: 60
    # So long a silent standby holds up commits, and the restart of a primary that is cut off. The default is a minute.
    wal_sender_timeout: 10s
    wal_retrieve_retry_interval: 100ms
    # Each standby makes its own slot. Patroni would make the slots a second after a promotion, and commits would wait.
    wal_receiver_create_temp_slot: "on"

# Only for the first start. Change the values below dcs later with: patronictl edit-config
bootstrap:
  dcs:
    ttl: 8
    loop_wait: 2 # With less, standbys poll for the lock, and do not watch it.
    retry_timeout: 3
    # A commit is acknowledged when two instances have it, and only such a standby is promoted.
    # Keep synchronous_node_count at 1: with 2, Patroni 3.0 can wait without end for a standby that has come and gone.
    synchronous_mode: true
    synchronous_mode_strict: true
    # The primary stays when etcd fails, as long as it reaches all standbys.
    failsafe_mode: true
    # So much log is kept for a standby that is down. Give standbys no restore_command: a primary that is cut off may still archive.
    postgresql: { use_slots: false, parameters: { wal_keep_size: 1GB } }
  # The stage "restored" has a method of its name. Any other begins with initdb.
  method: ${env:app.stage}
  initdb: [data-checksums, { encoding: UTF8 }, { locale: C.UTF-8 }]
  restored:
    command: sh -c 'pgbackrest restore --stanza="$RESTORE_FROM" --type=time --target="$RESTORE_AT" --target-action=promote'
    no_params: true
    keep_existing_recovery_conf: true
  post_bootstrap: psql --set ON_ERROR_STOP=on --file setup.sql
