/**
 * The path of each route, for clients that cannot wait for the schemas to load.
 * Made from the routes by routes.test.ts with AETHER_WRITE_DOCS=1; do not edit.
 */
const encode = encodeURIComponent;

export const apiPaths = {
  health: {
    live: "/v1/health/live",
    ready: "/v1/health/ready",
    member: "/v1/member",
  },
  nodes: {
    list: "/v1/nodes",
    get: (name: string) => `/v1/nodes/${encode(name)}`,
    drain: (name: string) => `/v1/nodes/${encode(name)}/drain`,
    undrain: (name: string) => `/v1/nodes/${encode(name)}/undrain`,
    shutdown: (name: string) => `/v1/nodes/${encode(name)}/shutdown`,
  },
  cluster: {
    get: "/v1/cluster",
    scale: "/v1/cluster/scale",
    bootstrap: "/v1/bootstrap",
    command: "/v1/commands",
  },
  settings: {
    list: "/v1/settings",
    keys: "/v1/setting-keys",
    get: (key: string) => `/v1/settings/${encode(key)}`,
    put: (key: string) => `/v1/settings/${encode(key)}`,
    remove: (key: string) => `/v1/settings/${encode(key)}`,
  },
  backups: {
    list: "/v1/backups",
    trigger: "/v1/backups",
    show: (commit: string) => `/v1/backups/${encode(commit)}`,
    diff: (commit: string) => `/v1/backups/${encode(commit)}/diff`,
    verify: "/v1/backups/verify",
    plan: "/v1/backups/plan",
    restore: "/v1/backups/restore",
    push: "/v1/backups/push",
    drill: "/v1/backups/drills",
    restoration: (id: string) => `/v1/restorations/${encode(id)}`,
  },
  repository: {
    list: "/v1/backup/repository",
    file: (file: string) => `/v1/backup/repository/${encode(file)}`,
  },
  managedAgents: {
    list: "/v1/managed-agents",
  },
  instances: {
    list: "/v1/instances",
  },
  operators: {
    list: "/v1/operators",
    add: "/v1/operators",
    revoke: (name: string) => `/v1/operators/${encode(name)}/revoke`,
    renew: "/v1/certificate/renew",
  },
  upgrades: {
    show: "/v1/upgrade",
    stage: "/v1/member/releases",
    trial: "/v1/member/trial",
    finalize: "/v1/upgrade/finalize",
  },
  bundles: {
    upload: "/v1/member/bundle",
    download: (id: string) => `/v1/member/releases/${encode(id)}`,
  },
  access: {
    logs: (name: string) => `/v1/workloads/${encode(name)}/logs`,
    exec: (name: string) => `/v1/workloads/${encode(name)}/exec`,
    relay: (name: string) => `/v1/peer/streams/${encode(name)}`,
  },
  agentTokens: {
    list: "/v1/agent-tokens",
    create: "/v1/agent-tokens",
    revoke: (id: string) => `/v1/agent-tokens/${encode(id)}/revoke`,
  },
  agents: {
    label: (name: string) => `/v1/nodes/${encode(name)}/label`,
    revoke: (name: string) => `/v1/nodes/${encode(name)}/revoke`,
    log: (name: string) => `/v1/nodes/${encode(name)}/log`,
    telemetry: "/v1/telemetry",
  },
  agentPeers: {
    heard: "/v1/peer/agents/heard",
    ask: "/v1/peer/agents/ask",
  },
  generation: {
    get: "/v1/generation",
    settle: "/v1/generation/settle",
  },
  artifacts: {
    list: "/v1/artifacts",
    get: (reference: string) => `/v1/artifacts/${encode(reference)}`,
    remove: (reference: string) => `/v1/artifacts/${encode(reference)}`,
    copies: (digest: string) => `/v1/artifacts/${encode(digest)}/copies`,
    onlyOn: (name: string) => `/v1/nodes/${encode(name)}/last-copies`,
    upload: (digest: string) => `/v1/artifacts/${encode(digest)}/upload`,
    append: (digest: string) => `/v1/artifacts/${encode(digest)}/bytes`,
    download: (digest: string) => `/v1/artifacts/${encode(digest)}/bytes`,
    held: "/v1/peer/artifacts",
    hold: (digest: string) => `/v1/peer/artifacts/${encode(digest)}`,
  },
  workloads: {
    list: "/v1/workloads",
    states: "/v1/workload-states",
    get: (name: string) => `/v1/workloads/${encode(name)}`,
    declare: (name: string) => `/v1/workloads/${encode(name)}`,
    stop: (name: string) => `/v1/workloads/${encode(name)}/stop`,
    start: (name: string) => `/v1/workloads/${encode(name)}/start`,
    restart: (name: string) => `/v1/workloads/${encode(name)}/restart`,
    recover: (name: string) => `/v1/workloads/${encode(name)}/recover`,
    remove: (name: string) => `/v1/workloads/${encode(name)}/remove`,
    onNode: (name: string) => `/v1/nodes/${encode(name)}/instances`,
    move: (id: string) => `/v1/placements/${encode(id)}/move`,
    volumes: "/v1/volumes",
    promoteVolume: (id: string) => `/v1/volumes/${encode(id)}/promote`,
    deleteVolume: (id: string) => `/v1/volumes/${encode(id)}`,
  },
  pools: {
    list: "/v1/pools",
    get: (name: string) => `/v1/pools/${encode(name)}`,
    impact: (name: string) => `/v1/pools/${encode(name)}/impact`,
    set: (name: string) => `/v1/pools/${encode(name)}`,
    remove: (name: string) => `/v1/pools/${encode(name)}`,
  },
  tenants: {
    list: "/v1/tenants",
    get: (name: string) => `/v1/tenants/${encode(name)}`,
    set: (name: string) => `/v1/tenants/${encode(name)}`,
    remove: (name: string) => `/v1/tenants/${encode(name)}`,
  },
  volumeBackups: {
    list: "/v1/volume-backups",
    get: (id: string) => `/v1/volume-backups/${encode(id)}`,
    request: (id: string) => `/v1/volumes/${encode(id)}/jobs`,
    jobs: "/v1/volume-jobs",
    job: (id: string) => `/v1/volume-jobs/${encode(id)}`,
    cancel: (id: string) => `/v1/volume-jobs/${encode(id)}/cancel`,
  },
  power: {
    status: (name: string) => `/v1/nodes/${encode(name)}/power`,
    set: (name: string) => `/v1/nodes/${encode(name)}/power`,
    request: (name: string) => `/v1/nodes/${encode(name)}/power/request`,
  },
  chassis: {
    list: "/v1/chassis",
    get: (name: string) => `/v1/chassis/${encode(name)}`,
    set: (name: string) => `/v1/chassis/${encode(name)}`,
    changeVlans: (name: string) => `/v1/chassis/${encode(name)}/vlans`,
    remove: (name: string) => `/v1/chassis/${encode(name)}`,
  },
  fences: {
    list: "/v1/fences",
    get: (node: string) => `/v1/fences/${encode(node)}`,
    request: (node: string) => `/v1/fences/${encode(node)}`,
    confirm: (node: string) => `/v1/fences/${encode(node)}/confirm`,
    cancel: (node: string) => `/v1/fences/${encode(node)}/cancel`,
    lock: (node: string) => `/v1/fences/${encode(node)}/lock`,
    unlock: (node: string) => `/v1/fences/${encode(node)}/unlock`,
    levels: (node: string) => `/v1/fences/${encode(node)}/levels`,
    setLevels: (node: string) => `/v1/fences/${encode(node)}/levels`,
  },
  services: {
    list: "/v1/services",
    get: (name: string) => `/v1/services/${encode(name)}`,
  },
  serviceFeeds: {
    list: "/v1/service-feeds",
    get: (name: string) => `/v1/service-feeds/${encode(name)}`,
    set: (name: string) => `/v1/service-feeds/${encode(name)}`,
    remove: (name: string) => `/v1/service-feeds/${encode(name)}`,
  },
  rebalance: {
    plan: "/v1/rebalance",
  },
  log: {
    history: (noun: string, id: string) => `/v1/history/${encode(noun)}/${encode(id)}`,
    auction: (id: string) => `/v1/auctions/${encode(id)}`,
    audit: "/v1/audit",
  },
  feeds: {
    events: "/v1/events",
    stream: "/v1/stream",
  },
  member: {
    backupToken: "/v1/member/backup-token",
    restart: "/v1/member/restart",
  },
  diagnostics: {
    log: "/v1/member/log",
    metrics: "/metrics",
    openapi: "/openapi.json",
  },
  peers: {
    status: "/v1/peer/notes",
    append: "/v1/peer/append",
    control: "/v1/peer/control",
    snapshot: "/v1/peer/snapshot",
  },
} as const;
