/**
 * The routes for clients that cannot wait for the schemas to load. STREAM: the answer is not one JSON document.
 * Made from the routes by routes.test.ts with AETHER_WRITE_DOCS=1; do not edit.
 */
export const clientRoutes = {
  health: {
    live: "GET /v1/health/live",
    ready: "GET /v1/health/ready",
    member: "GET /v1/member",
  },
  cluster: {
    get: "GET /v1/cluster",
    level: "GET /v1/feature-level",
    scale: "POST /v1/cluster/scale",
    repairTime: "POST /v1/cluster/repair-time",
    bootstrap: "POST /v1/bootstrap",
    command: "POST /v1/commands",
  },
  settings: {
    list: "GET /v1/settings",
    keys: "GET /v1/setting-keys",
    get: "GET /v1/settings/{key...}",
    put: "PUT /v1/settings/{key...}",
    remove: "DELETE /v1/settings/{key...}",
  },
  backups: {
    list: "GET /v1/backups",
    trigger: "POST /v1/backups",
    show: "GET /v1/backups/{commit}",
    diff: "GET /v1/backups/{commit}/diff",
    preview: "GET /v1/backups/{commit}/plan",
    verify: "POST /v1/backups/verify",
    plan: "POST /v1/backups/plan",
    restore: "POST /v1/backups/restore",
    push: "POST /v1/backups/push",
    drill: "POST /v1/backups/drills",
    restorations: "GET /v1/restorations",
    restoration: "GET /v1/restorations/{id}",
  },
  repository: {
    list: "GET /v1/backup/repository",
    file: "STREAM /v1/backup/repository/{file}",
  },
  managedAgents: {
    list: "GET /v1/managed-agents",
  },
  instances: {
    list: "GET /v1/instances",
  },
  operators: {
    list: "GET /v1/operators",
    add: "POST /v1/operators",
    reach: "GET /v1/scope-reach",
    revoke: "POST /v1/operators/{name}/revoke",
    setAdmin: "PUT /v1/operators/{name}/admin",
    machineLogin: "POST /v1/machine-login",
    renew: "POST /v1/certificate/renew",
  },
  upgrades: {
    show: "GET /v1/upgrade",
    stage: "POST /v1/member/releases",
    trial: "POST /v1/member/trial",
    finalize: "POST /v1/upgrade/finalize",
  },
  bundles: {
    upload: "PUT /v1/member/bundle",
    download: "STREAM /v1/member/releases/{id}",
  },
  rotation: {
    get: "GET /v1/rotation",
    start: "POST /v1/rotation",
    finish: "POST /v1/rotation/finish",
    abort: "POST /v1/rotation/abort",
    certificate: "POST /v1/rotation/certificate",
    key: "POST /v1/rotation/key",
  },
  access: {
    logs: "STREAM /v1/workloads/{name}/logs",
    exec: "STREAM /v1/workloads/{name}/exec",
    relay: "STREAM /v1/peer/streams/{name}",
  },
  agentTokens: {
    list: "GET /v1/agent-tokens",
    joinParameters: "GET /v1/join-parameters",
    create: "POST /v1/agent-tokens",
    revoke: "POST /v1/agent-tokens/{id}/revoke",
  },
  agents: {
    label: "POST /v1/nodes/{name}/label",
    revoke: "POST /v1/nodes/{name}/revoke",
    log: "GET /v1/nodes/{name}/log",
    telemetry: "GET /v1/telemetry",
  },
  agentPeers: {
    heard: "POST /v1/peer/agents/heard",
    ask: "POST /v1/peer/agents/ask",
  },
  generation: {
    get: "GET /v1/generation",
    settle: "POST /v1/generation/settle",
  },
  artifacts: {
    list: "GET /v1/artifacts",
    get: "GET /v1/artifacts/{reference}",
    remove: "DELETE /v1/artifacts/{reference}",
    copies: "GET /v1/artifacts/{digest}/copies",
    onlyOn: "GET /v1/nodes/{name}/last-copies",
    upload: "POST /v1/artifacts/{digest}/upload",
    append: "PUT /v1/artifacts/{digest}/bytes",
    download: "STREAM /v1/artifacts/{digest}/bytes",
    held: "GET /v1/peer/artifacts",
    hold: "POST /v1/peer/artifacts/{digest}",
  },
  pools: {
    list: "GET /v1/pools",
    get: "GET /v1/pools/{name}",
    impact: "POST /v1/pools/{name}/impact",
    labelImpact: "POST /v1/nodes/{name}/label-impact",
    set: "PUT /v1/pools/{name}",
    remove: "DELETE /v1/pools/{name}",
  },
  imageTokens: {
    list: "GET /v1/image-tokens",
    create: "POST /v1/image-tokens",
    revoke: "POST /v1/image-tokens/{id}/revoke",
  },
  machines: {
    list: "GET /v1/machines",
    get: "GET /v1/machines/{name}",
    inventory: "GET /v1/machines/{name}/inventory",
    explain: "GET /v1/machines/{name}/explain",
    wipes: "GET /v1/machines/{name}/wipes",
    approve: "POST /v1/machines/{name}/approve",
    install: "POST /v1/machines/{name}/install",
    reinstall: "POST /v1/machines/{name}/reinstall",
    release: "POST /v1/machines/{name}/release",
    retire: "POST /v1/machines/{name}/retire",
    rescue: "POST /v1/machines/{name}/rescue",
    fail: "POST /v1/machines/{name}/fail",
    endRescue: "POST /v1/machines/{name}/end-rescue",
    inspect: "POST /v1/machines/{name}/inspect",
    test: "POST /v1/machines/{name}/test",
    accept: "POST /v1/machines/{name}/accept",
    cancel: "POST /v1/machines/{name}/cancel",
    forget: "POST /v1/machines/{name}/forget",
    adopt: "POST /v1/nodes/{name}/adopt",
  },
  machineClaims: {
    get: "GET /v1/machine-claims/{name}",
    claim: "PUT /v1/machine-claims/{name}",
    end: "DELETE /v1/machine-claims/{name}",
  },
  tenants: {
    list: "GET /v1/tenants",
    get: "GET /v1/tenants/{name}",
    set: "PUT /v1/tenants/{name}",
    remove: "DELETE /v1/tenants/{name}",
  },
  workloads: {
    list: "GET /v1/workloads",
    states: "GET /v1/workload-states",
    usage: "GET /v1/instance-usage",
    logSources: "GET /v1/workloads/{name}/log-sources",
    get: "GET /v1/workloads/{name}",
    declare: "PUT /v1/workloads/{name}",
    stop: "POST /v1/workloads/{name}/stop",
    start: "POST /v1/workloads/{name}/start",
    restart: "POST /v1/workloads/{name}/restart",
    recover: "POST /v1/workloads/{name}/recover",
    remove: "POST /v1/workloads/{name}/remove",
    onNode: "GET /v1/nodes/{name}/instances",
    move: "POST /v1/placements/{id}/move",
    volumes: "GET /v1/volumes",
    volume: "GET /v1/volumes/{id}",
    createVolume: "PUT /v1/volumes/{id}",
    growVolume: "POST /v1/volumes/{id}/grow",
    attachVolume: "POST /v1/volumes/{id}/attach",
    detachVolume: "POST /v1/volumes/{id}/detach",
    promoteVolume: "POST /v1/volumes/{id}/promote",
    chooseVolumeNode: "POST /v1/volumes/{id}/choose",
    resyncVolumeCopy: "POST /v1/volumes/{id}/copies/{node}/resync",
    removeVolumeCopy: "DELETE /v1/volumes/{id}/copies/{node}",
    deleteVolume: "DELETE /v1/volumes/{id}",
  },
  vmBackups: {
    get: "GET /v1/vm-backups/{instance}",
    create: "POST /v1/vm-backups/{instance}",
    drill: "POST /v1/vm-backups/{instance}/drill",
    restore: "POST /v1/vm-backups/{instance}/restore",
    restoreAs: "PUT /v1/restored-vms/{name}",
    openRepository: "PUT /v1/vm-repositories/{name}",
  },
  volumeBackups: {
    list: "GET /v1/volume-backups",
    get: "GET /v1/volume-backups/{id}",
    checkRepository: "POST /v1/volume-backup-repository/check",
    request: "POST /v1/volumes/{id}/jobs",
    jobs: "GET /v1/volume-jobs",
    job: "GET /v1/volume-jobs/{id}",
    cancel: "POST /v1/volume-jobs/{id}/cancel",
  },
  applicationBackups: {
    list: "GET /v1/applications/{name}/backups",
    create: "POST /v1/applications/{name}/backups",
    restore: "POST /v1/applications/{name}/restore",
    accept: "POST /v1/applications/{name}/restore/accept",
    snapshots: "GET /v1/applications/{name}/snapshots",
    snapshot: "POST /v1/applications/{name}/snapshots",
    revert: "POST /v1/applications/{name}/revert",
    jobs: "GET /v1/volume-jobs/{id}/set",
  },
  power: {
    status: "GET /v1/nodes/{name}/power",
    set: "POST /v1/nodes/{name}/power",
    boot: "POST /v1/nodes/{name}/power/boot",
    request: "GET /v1/nodes/{name}/power/request",
  },
  machinePower: {
    switch: "GET /v1/machines/{name}/switch",
  },
  reboots: {
    list: "GET /v1/reboots",
    get: "GET /v1/reboots/{id}",
    request: "PUT /v1/reboots/{id}",
    cancel: "POST /v1/reboots/{id}/cancel",
  },
  disruption: {
    get: "GET /v1/disruption",
    begin: "POST /v1/disruption",
    end: "POST /v1/disruption/end",
  },
  chassis: {
    list: "GET /v1/chassis",
    get: "GET /v1/chassis/{name}",
    set: "PUT /v1/chassis/{name}",
    changeVlans: "POST /v1/chassis/{name}/vlans",
    remove: "DELETE /v1/chassis/{name}",
  },
  fences: {
    list: "GET /v1/fences",
    get: "GET /v1/fences/{node}",
    drill: "GET /v1/drills/quorum",
    request: "POST /v1/fences/{node}",
    confirm: "POST /v1/fences/{node}/confirm",
    cancel: "POST /v1/fences/{node}/cancel",
    lock: "POST /v1/fences/{node}/lock",
    unlock: "POST /v1/fences/{node}/unlock",
    levels: "GET /v1/fences/{node}/levels",
    setLevels: "PUT /v1/fences/{node}/levels",
  },
  services: {
    list: "GET /v1/services",
    get: "GET /v1/services/{name}",
  },
  serviceFeeds: {
    list: "GET /v1/service-feeds",
    get: "GET /v1/service-feeds/{name}",
    set: "PUT /v1/service-feeds/{name}",
    remove: "DELETE /v1/service-feeds/{name}",
  },
  secrets: {
    list: "GET /v1/secrets",
    get: "GET /v1/secrets/{name...}",
    set: "PUT /v1/secrets/{name...}",
    offer: "POST /v1/secrets/{name...}",
    offerMany: "POST /v1/secret-offers",
    read: "POST /v1/secret-reads",
    remove: "DELETE /v1/secrets/{name...}",
    reseal: "POST /v1/secrets",
  },
  secretStores: {
    list: "GET /v1/secret-stores",
    set: "PUT /v1/secret-stores/{name}",
    remove: "DELETE /v1/secret-stores/{name}",
    check: "POST /v1/secret-stores/{name}/check",
  },
  oidc: {
    get: "GET /v1/oidc",
    set: "PUT /v1/oidc",
    remove: "DELETE /v1/oidc",
    check: "POST /v1/oidc/check",
  },
  logins: {
    list: "GET /v1/logins",
    revoke: "POST /v1/logins/{id}/revoke",
    logout: "POST /v1/logout",
  },
  otlp: {
    get: "GET /v1/otlp",
    set: "PUT /v1/otlp",
    remove: "DELETE /v1/otlp",
    check: "POST /v1/otlp/check",
  },
  entrances: {
    list: "GET /v1/entrances",
    open: "PUT /v1/entrances/{node}",
    close: "DELETE /v1/entrances/{node}",
  },
  routings: {
    list: "GET /v1/routings",
    beginMaintenance: "PUT /v1/routings/{service}/maintenance",
    endMaintenance: "DELETE /v1/routings/{service}/maintenance",
  },
  tls: {
    list: "GET /v1/tls/certificates",
    renew: "POST /v1/tls/certificates/{host}/renew",
    setAcme: "PUT /v1/tls/acme",
    listZones: "GET /v1/tls/zones",
    setZone: "PUT /v1/tls/zones/{name}",
    removeZone: "DELETE /v1/tls/zones/{name}",
  },
  applications: {
    deploy: "PUT /v1/applications/{name}",
    expire: "POST /v1/applications/{name}/expire",
    list: "GET /v1/app-services",
    get: "GET /v1/app-services/{name}",
    scale: "POST /v1/app-services/{name}/scale",
    revert: "POST /v1/app-services/{name}/revert",
    remove: "DELETE /v1/app-services/{name}",
  },
  scaling: {
    get: "GET /v1/app-services/{name}/scaling",
    model: "GET /v1/scaling-models/{digest}",
    live: "GET /v1/peer/scaling/{name}",
    histories: "POST /v1/peer/scaling-histories",
  },
  stops: {
    stopApplication: "POST /v1/applications/{name}/stop",
    startApplication: "POST /v1/applications/{name}/start",
    restartApplication: "POST /v1/applications/{name}/restart",
    stopService: "POST /v1/app-services/{name}/stop",
    startService: "POST /v1/app-services/{name}/start",
    restartService: "POST /v1/app-services/{name}/restart",
    stopInstance: "POST /v1/workload-instances/{name}/stop",
    restartInstance: "POST /v1/workload-instances/{name}/restart",
    startInstance: "POST /v1/workload-instances/{name}/start",
  },
  renames: {
    application: "POST /v1/applications/{name}/rename",
    service: "POST /v1/app-services/{name}/rename",
  },
  deployments: {
    list: "GET /v1/deployments",
    get: "GET /v1/deployments/{id}",
    details: "GET /v1/deployment-details",
    traffic: "GET /v1/deployments/{id}/traffic",
    promote: "POST /v1/deployments/{id}/promote",
    pause: "POST /v1/deployments/{id}/pause",
    resume: "POST /v1/deployments/{id}/resume",
    rollback: "POST /v1/deployments/{id}/rollback",
    complete: "POST /v1/deployments/{id}/complete",
  },
  dashboard: {
    link: "POST /v1/dashboard/links",
    list: "GET /v1/dashboard/sessions",
    revoke: "DELETE /v1/dashboard/sessions/{id}",
    end: "POST /v1/dashboard/sessions/{id}/end",
    tunnel: "STREAM /v1/dashboard/tunnel",
  },
  alerts: {
    list: "GET /v1/alerts",
    get: "GET /v1/alerts/{id}",
    history: "GET /v1/alert-history",
    acknowledge: "POST /v1/alerts/{pattern}/ack",
    silences: "GET /v1/silences",
    silence: "PUT /v1/silences/{pattern}",
    unsilence: "DELETE /v1/silences/{pattern}",
  },
  thresholds: {
    list: "GET /v1/thresholds",
    ofNode: "GET /v1/nodes/{name}/thresholds",
    set: "PUT /v1/thresholds/{scope}/{key}",
    unset: "DELETE /v1/thresholds/{scope}/{key}",
  },
  receivers: {
    list: "GET /v1/receivers",
    set: "PUT /v1/receivers/{name}",
    remove: "DELETE /v1/receivers/{name}",
    pause: "POST /v1/receivers/{name}/pause",
    resume: "POST /v1/receivers/{name}/resume",
    test: "POST /v1/receivers/{name}/test",
  },
  auditSinks: {
    list: "GET /v1/audit-sinks",
    set: "PUT /v1/audit-sinks/{name}",
    remove: "DELETE /v1/audit-sinks/{name}",
  },
  git: {
    list: "GET /v1/git-sources",
    get: "GET /v1/git-sources/{name}",
    set: "PUT /v1/git-sources/{name}",
    remove: "DELETE /v1/git-sources/{name}",
    suspend: "POST /v1/git-sources/{name}/suspend",
    resume: "POST /v1/git-sources/{name}/resume",
    approve: "POST /v1/git-sources/{name}/approve",
    sync: "POST /v1/git-sources/{name}/sync",
    patch: "GET /v1/git-sources/{name}/patch",
    propose: "POST /v1/git-sources/{name}/patch",
  },
  migrations: {
    start: "PUT /v1/migrations/{id}",
    get: "GET /v1/migrations/{id}",
  },
  nodeRoles: {
    list: "GET /v1/node-roles",
    plan: "POST /v1/node-roles/plan",
    get: "GET /v1/node-roles/{node}",
  },
  operations: {
    list: "GET /v1/operations",
    get: "GET /v1/operations/{id}",
    target: "GET /v1/operations/{id}/targets/{node}",
    approve: "POST /v1/operations/{id}/approve",
    pause: "POST /v1/operations/{id}/pause",
    resume: "POST /v1/operations/{id}/resume",
    cancel: "POST /v1/operations/{id}/cancel",
  },
  rke2: {
    list: "GET /v1/rke2-clusters",
    set: "PUT /v1/rke2-clusters/{name}",
    remove: "DELETE /v1/rke2-clusters/{name}",
  },
  roleBundles: {
    list: "GET /v1/role-bundles",
    get: "GET /v1/role-bundles/{reference}",
    plan: "POST /v1/role-bundles/plan",
    push: "PUT /v1/role-bundles/{reference}",
    remove: "DELETE /v1/role-bundles/{reference}",
  },
  rollouts: {
    list: "GET /v1/rollouts",
    get: "GET /v1/rollouts/{name}",
    plan: "GET /v1/rollouts/{name}/plan",
    start: "POST /v1/rollouts/{name}/start",
    system: "GET /v1/nodes/{name}/system",
    pin: "PUT /v1/nodes/{name}/pin",
    unpin: "DELETE /v1/nodes/{name}/pin",
  },
  signatures: {
    list: "GET /v1/signatures",
    add: "POST /v1/signatures",
    exempt: "POST /v1/signatures/exemptions",
    remove: "DELETE /v1/signatures/{id}",
  },
  signers: {
    get: "GET /v1/signers",
    set: "PUT /v1/signers",
    remove: "DELETE /v1/signers",
  },
  sites: {
    list: "GET /v1/sites",
    get: "GET /v1/sites/{name}",
    add: "PUT /v1/sites/{name}",
    import: "POST /v1/sites/{name}/summaries",
    remove: "DELETE /v1/sites/{name}",
    heartbeats: "GET /v1/peer/sites/heartbeats",
  },
  siteHub: {
    get: "GET /v1/site/hub",
    connect: "PUT /v1/site/hub",
    disconnect: "DELETE /v1/site/hub",
    export: "GET /v1/site/summary",
  },
  siteProfile: {
    get: "GET /v1/site/profile",
    plan: "POST /v1/site/profile/plan",
    adopt: "PUT /v1/site/profile",
    gates: "GET /v1/site/gates",
  },
  vmNetworks: {
    list: "GET /v1/vm-networks",
    get: "GET /v1/vm-networks/{name}",
    set: "PUT /v1/vm-networks/{name}",
    remove: "DELETE /v1/vm-networks/{name}",
  },
  vmSnapshots: {
    list: "GET /v1/workloads/{name}/snapshots",
    take: "PUT /v1/vm-snapshots/{id}",
    takeTemplate: "PUT /v1/vm-templates/{id}",
    remove: "DELETE /v1/vm-snapshots/{id}",
    revert: "POST /v1/vm-snapshots/{id}/revert",
    clone: "POST /v1/vm-snapshots/{id}/clone",
  },
  volumeMigrations: {
    plan: "GET /v1/volumes/{id}/migration-plan",
    start: "PUT /v1/volume-migrations/{id}",
    get: "GET /v1/volume-migrations/{id}",
    ofDrain: "GET /v1/nodes/{name}/volume-moves",
    discardSource: "DELETE /v1/volume-migrations/{id}/source",
  },
  hostGrants: {
    list: "GET /v1/host-grants",
    grant: "POST /v1/host-grants/{name}/grant",
    revoke: "POST /v1/host-grants/{name}/revoke",
  },
  hostKeys: {
    list: "GET /v1/host-keys",
    accept: "POST /v1/host-keys/{name}/accept",
  },
  logSinks: {
    list: "GET /v1/log-sinks",
    set: "PUT /v1/log-sinks/{name}",
    check: "POST /v1/log-sinks/{name}/check",
    remove: "DELETE /v1/log-sinks/{name}",
  },
  privateNetwork: {
    status: "GET /v1/network",
    refusals: "GET /v1/network/refusals",
    check: "POST /v1/network/check",
    rotate: "POST /v1/network/nodes/{name}/rotation",
  },
  provisionings: {
    list: "GET /v1/provisionings",
    hostKey: "POST /v1/ssh-host-key",
    start: "POST /v1/provisionings",
    cancel: "POST /v1/provisionings/{id}/cancel",
  },
  roleRemovals: {
    list: "GET /v1/role-removals",
    get: "GET /v1/role-removals/{node}",
    request: "PUT /v1/role-removals/{node}",
  },
  vmRoutes: {
    get: "GET /v1/vm-routes/{name}",
    set: "PUT /v1/vm-routes/{name}",
    remove: "DELETE /v1/vm-routes/{name}",
  },
  hostRecord: {
    get: "GET /v1/host-record",
  },
  proposals: {
    list: "GET /v1/proposals",
    get: "GET /v1/proposals/{id}",
    submitted: "GET /v1/proposals/{id}/changes",
    plan: "POST /v1/proposal-plan",
    submit: "POST /v1/proposals",
    approve: "POST /v1/proposals/{id}/approve",
    reject: "POST /v1/proposals/{id}/reject",
  },
  trustRules: {
    list: "GET /v1/trust-rules",
    set: "PUT /v1/trust-rules/{name}",
    remove: "DELETE /v1/trust-rules/{name}",
  },
  applicationCopies: {
    create: "POST /v1/application-copies/{name}",
    get: "GET /v1/application-copies/{name}",
  },
  databases: {
    list: "GET /v1/databases",
    get: "GET /v1/databases/{id}",
  },
  passwordChanges: {
    get: "GET /v1/password-changes/{service}",
    ofSecret: "GET /v1/database-passwords/{name...}",
    begin: "POST /v1/password-changes/{service}",
  },
  standbys: {
    switchOver: "POST /v1/volumes/{id}/switchover",
  },
  alertRules: {
    list: "GET /v1/alert-rules",
    set: "PUT /v1/alert-rules/{name}",
    remove: "DELETE /v1/alert-rules/{name}",
  },
  owners: {
    list: "GET /v1/owners",
    get: "GET /v1/owners/{kind}/{name}",
    remove: "DELETE /v1/owners/{kind}/{name}",
  },
  images: {
    inUse: "GET /v1/images/in-use",
    resolve: "GET /v1/images/digest",
    settings: "GET /v1/images/settings",
  },
  names: {
    resolve: "GET /v1/names",
  },
  failureDomains: {
    list: "GET /v1/failure-domains",
  },
  rebalance: {
    plan: "GET /v1/rebalance",
  },
  nodes: {
    list: "GET /v1/nodes",
    get: "GET /v1/nodes/{name}",
    publicEndpoints: "GET /v1/public-endpoints",
    drain: "POST /v1/nodes/{name}/drain",
    undrain: "POST /v1/nodes/{name}/undrain",
    retry: "POST /v1/nodes/{name}/retry",
    shutdown: "POST /v1/nodes/{name}/shutdown",
  },
  agentUpgrades: {
    versions: "GET /v1/upgrade/agents",
    start: "PUT /v1/upgrade/agents/{id}",
  },
  hostChecks: {
    check: "POST /v1/nodes/{name}/check",
    fix: "POST /v1/nodes/{name}/fix",
  },
  findings: {
    list: "GET /v1/findings",
    serving: "GET /v1/serving",
    outages: "GET /v1/findings/outages",
  },
  verdict: {
    get: "GET /v1/verdict",
  },
  overview: {
    get: "GET /v1/overview",
    stream: "STREAM /v1/overview/stream",
    moments: "GET /v1/moments",
    search: "GET /v1/events/search",
  },
  telemetry: {
    series: "GET /v1/nodes/{name}/series",
    loads: "GET /v1/node-loads",
    instances: "GET /v1/workloads/{name}/series",
    traffic: "GET /v1/app-services/{name}/series",
    samples: "STREAM /v1/peer/samples",
  },
  diskContents: {
    ofNode: "GET /v1/nodes/{name}/disk",
    ofMember: "GET /v1/peer/disk",
  },
  why: {
    explain: "GET /v1/why",
    changes: "GET /v1/changes",
  },
  rehearsal: {
    get: "GET /v1/rehearsal",
  },
  metricsTargets: {
    list: "GET /v1/metrics-targets",
  },
  objects: {
    list: "GET /v1/objects",
    get: "GET /v1/objects/{kind}/{name}",
  },
  plans: {
    make: "POST /v1/objects/plan",
    drain: "GET /v1/nodes/{name}/drain-plan",
    apply: "PUT /v1/objects",
  },
  files: {
    ofObject: "GET /v1/objects/{kind}/{name}/file",
    plan: "POST /v1/files/plan",
    schema: "GET /v1/file-schemas/{kind}",
  },
  stakes: {
    preview: "POST /v1/stakes",
    node: "GET /v1/stakes/nodes/{name}",
  },
  declarations: {
    all: "GET /v1/declarations",
    plan: "POST /v1/declarations/plan",
    apply: "PUT /v1/declarations",
    list: "GET /v1/declarations/{kind}",
    get: "GET /v1/declarations/{kind}/{name}",
  },
  siteStatus: {
    get: "GET /v1/site-status",
  },
  bondFlips: {
    plan: "POST /v1/site/bond-flips/plan",
    start: "PUT /v1/site/bond-flips/{id}",
  },
  replicationUpgrades: {
    plan: "GET /v1/replication-upgrade-plan",
    start: "PUT /v1/replication-upgrades/{id}",
  },
  log: {
    history: "GET /v1/history/{noun}/{id...}",
    auction: "GET /v1/auctions/{id}",
    audit: "GET /v1/audit",
  },
  feeds: {
    events: "STREAM /v1/events",
    stream: "STREAM /v1/stream",
  },
  member: {
    backupToken: "PUT /v1/member/backup-token",
    restart: "POST /v1/member/restart",
  },
  diagnostics: {
    log: "STREAM /v1/member/log",
    metrics: "STREAM /metrics",
    openapi: "STREAM /openapi.json",
  },
  peers: {
    status: "STREAM /v1/peer/notes",
    append: "STREAM /v1/peer/append",
    control: "STREAM /v1/peer/control",
    snapshot: "STREAM /v1/peer/snapshot",
  },
} as const;

export interface DeclaredGroups {
  health: typeof import("../api/member-routes.ts").healthRoutes;
  cluster: typeof import("../cluster/cluster/routes.ts").clusterRoutes;
  settings: typeof import("../cluster/setting/routes.ts").settingRoutes;
  backups: typeof import("../cluster/backup-job/routes.ts").backupRoutes;
  repository: typeof import("../cluster/backup-job/routes.ts").repositoryRoutes;
  managedAgents: typeof import("../cluster/cloud-instance/managed-agent-routes.ts").managedAgentRoutes;
  instances: typeof import("../cluster/cloud-instance-condition/routes.ts").cloudInstanceRoutes;
  operators: typeof import("../identity/operator/routes.ts").operatorRoutes;
  upgrades: typeof import("../cluster/upgrade/routes.ts").upgradeRoutes;
  bundles: typeof import("../cluster/upgrade/routes.ts").bundleRoutes;
  rotation: typeof import("../identity/rotation/routes.ts").rotationRoutes;
  access: typeof import("../workloads/exec/routes.ts").accessRoutes;
  agentTokens: typeof import("../cluster/agent-token/routes.ts").tokenRoutes;
  agents: typeof import("../cluster/agent/routes.ts").agentNodeRoutes;
  agentPeers: typeof import("../cluster/agent/routes.ts").agentRoutes;
  generation: typeof import("../cluster/generation/routes.ts").generationRoutes;
  artifacts: typeof import("../workloads/artifact/routes.ts").artifactRoutes;
  pools: typeof import("../workloads/pool/routes.ts").poolRoutes;
  imageTokens: typeof import("../metal/image-token/routes.ts").imageTokenRoutes;
  machines: typeof import("../metal/machine/routes.ts").machineRoutes;
  machineClaims: typeof import("../metal/machine/claim-routes.ts").claimRoutes;
  tenants: typeof import("../workloads/tenant/routes.ts").tenantRoutes;
  workloads: typeof import("../scheduling/workload/routes.ts").workloadRoutes &
    typeof import("../storage/volume/routes.ts").volumeRoutes;
  vmBackups: typeof import("../storage/backup/sets/machine/routes.ts").vmBackupRoutes;
  volumeBackups: typeof import("../storage/backup/routes.ts").volumeBackupRoutes;
  applicationBackups: typeof import("../storage/backup/sets/routes.ts").backupSetRoutes;
  power: typeof import("../fencing/power/routes.ts").powerRoutes;
  machinePower: typeof import("../metal/power/routes.ts").machinePowerRoutes;
  reboots: typeof import("../maintenance/reboot/routes.ts").rebootRoutes;
  disruption: typeof import("../maintenance/disruption/routes.ts").disruptionRoutes;
  chassis: typeof import("../fencing/chassis/routes.ts").chassisRoutes;
  fences: typeof import("../fencing/fence/routes.ts").fenceRoutes;
  services: typeof import("../delivery/discovery/routes.ts").serviceRoutes;
  serviceFeeds: typeof import("../delivery/discovery/routes.ts").feedRoutes;
  secrets: typeof import("../workloads/secret/routes.ts").secretRoutes;
  secretStores: typeof import("../workloads/secret-store/routes.ts").secretStoreRoutes;
  oidc: typeof import("../identity/login/routes.ts").oidcRoutes;
  logins: typeof import("../identity/login/routes.ts").loginRoutes;
  otlp: typeof import("../monitoring/metrics-export/routes.ts").otlpRoutes;
  entrances: typeof import("../delivery/ingress/routes.ts").entranceRoutes;
  routings: typeof import("../delivery/routing/routes.ts").routingRoutes;
  tls: typeof import("../delivery/certificate/routes.ts").tlsRoutes;
  applications: typeof import("../delivery/application/routes.ts").applicationRoutes;
  scaling: typeof import("../delivery/scaling/routes.ts").scalingRoutes;
  stops: typeof import("../delivery/application/stop-routes.ts").stopRoutes;
  renames: typeof import("../delivery/rename/routes.ts").renameRoutes;
  deployments: typeof import("../delivery/application/routes.ts").deploymentRoutes;
  dashboard: typeof import("../identity/dashboard-login/routes.ts").dashboardRoutes;
  alerts: typeof import("../monitoring/alert/routes.ts").alertRoutes;
  thresholds: typeof import("../monitoring/threshold/routes.ts").thresholdRoutes;
  receivers: typeof import("../monitoring/receiver/routes.ts").receiverRoutes;
  auditSinks: typeof import("../sites/audit-sink/routes.ts").auditSinkRoutes;
  git: typeof import("../sources/git-source/routes.ts").gitSourceRoutes;
  migrations: typeof import("../migration/vm/routes.ts").migrationRoutes;
  nodeRoles: typeof import("../bundles/node-role/routes.ts").nodeRoleRoutes;
  operations: typeof import("../maintenance/operation/routes.ts").operationRoutes;
  rke2: typeof import("../bundles/rke2/routes.ts").rke2Routes;
  roleBundles: typeof import("../bundles/catalogue/routes.ts").catalogueRoutes;
  rollouts: typeof import("../maintenance/rollout/routes.ts").rolloutRoutes;
  signatures: typeof import("../identity/signature/routes.ts").signatureRoutes;
  signers: typeof import("../identity/signature/routes.ts").signerRoutes;
  sites: typeof import("../sites/fleet/routes.ts").fleetRoutes;
  siteHub: typeof import("../sites/hub/routes.ts").hubRoutes;
  siteProfile: typeof import("../sites/profile/routes.ts").siteProfileRoutes;
  vmNetworks: typeof import("../workloads/network/routes.ts").vmNetworkRoutes;
  vmSnapshots: typeof import("../storage/backup/sets/machine/snapshot-routes.ts").vmSnapshotRoutes;
  volumeMigrations: typeof import("../migration/volume/routes.ts").volumeMigrationRoutes;
  hostGrants: typeof import("../workloads/host-grant/routes.ts").hostGrantRoutes;
  hostKeys: typeof import("../metal/host-key/routes.ts").hostKeyRoutes;
  logSinks: typeof import("../monitoring/log-sink/routes.ts").logSinkRoutes;
  privateNetwork: typeof import("../network/status/routes.ts").privateNetworkRoutes;
  provisionings: typeof import("../bundles/provisioning/routes.ts").provisioningRoutes;
  roleRemovals: typeof import("../bundles/role-removal/routes.ts").roleRemovalRoutes;
  vmRoutes: typeof import("../delivery/vm-route/routes.ts").vmRouteRoutes;
  hostRecord: typeof import("../cluster/host-record/routes.ts").hostRecordRoutes;
  proposals: typeof import("../sources/proposal/routes.ts").proposalRoutes;
  trustRules: typeof import("../identity/pipeline/routes.ts").trustRuleRoutes;
  applicationCopies: typeof import("../delivery/app-copy/routes.ts").appCopyRoutes;
  databases: typeof import("../storage/database/routes.ts").databaseRoutes;
  passwordChanges: typeof import("../storage/password-change/routes.ts").passwordChangeRoutes;
  standbys: typeof import("../storage/standby/routes.ts").standbyRoutes;
  alertRules: ReturnType<typeof import("../monitoring/alert-rule/routes.ts").alertRuleRoutes>;
  owners: typeof import("../sources/ownership/routes.ts").ownerRoutes;
  images: typeof import("../workloads/secret/image-routes.ts").imageRoutes;
  names: typeof import("../workloads/names/routes.ts").nameRoutes;
  failureDomains: typeof import("../metal/machine/failure-domain-routes.ts").failureDomainRoutes;
  rebalance: typeof import("../scheduling/rebalance/routes.ts").rebalanceRoutes;
  nodes: typeof import("../maintenance/nodes/routes.ts").rosterRoutes;
  agentUpgrades: typeof import("../maintenance/agent-upgrade/routes.ts").agentUpgradeRoutes;
  hostChecks: typeof import("../maintenance/host-check/routes.ts").hostCheckRoutes;
  findings: typeof import("../monitoring/finding/routes.ts").findingRoutes;
  verdict: typeof import("../monitoring/health/routes.ts").verdictRoutes;
  overview: typeof import("../monitoring/overview/routes.ts").overviewRoutes;
  telemetry: typeof import("../monitoring/telemetry/routes.ts").telemetryRoutes;
  diskContents: typeof import("../monitoring/disk-contents/routes.ts").diskContentsRoutes;
  why: typeof import("../monitoring/why/routes.ts").whyRoutes;
  rehearsal: typeof import("../monitoring/rehearsal/routes.ts").rehearsalRoutes;
  metricsTargets: typeof import("../monitoring/metrics-targets/routes.ts").metricsTargetRoutes;
  objects: typeof import("../sources/object/routes.ts").objectRoutes;
  plans: typeof import("../sources/apply/routes.ts").applyRoutes;
  files: typeof import("../sources/file/routes.ts").fileRoutes;
  stakes: typeof import("../sources/data-guard/routes.ts").stakesRoutes;
  declarations: typeof import("../sources/apply/fleet-routes.ts").declarationRoutes;
  siteStatus: typeof import("../sites/status/routes.ts").siteStatusRoutes;
  bondFlips: typeof import("../sites/bond-flip/routes.ts").bondFlipRoutes;
  replicationUpgrades: typeof import("../sites/replication-upgrade/routes.ts").replicationUpgradeRoutes;
  log: typeof import("../api/log-routes.ts").logRoutes;
  feeds: typeof import("../api/log-routes.ts").feedRoutes;
  member: typeof import("../api/member-routes.ts").memberRoutes;
  diagnostics: typeof import("../api/member-routes.ts").diagnosticRoutes;
  peers: typeof import("../api/peer-routes.ts").peerRoutes;
}
