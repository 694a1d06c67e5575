/** The headings of `aether --help`, of the reference and of the manual page, each with its top-level words in the order shown. */
export const domains: Readonly<Record<string, readonly string[]>> = {
  "First steps": ["init", "deploy", "run", "apply", "logs", "dashboard"],
  Cluster: ["cluster", "node", "agent", "host", "cloud", "setting", "backup"],
  Identity: ["context", "login", "logout", "operator", "oidc", "tenant", "secret"],
  Fencing: ["fence", "chassis"],
  Workloads: ["workload", "exec", "shell", "cp", "pool", "service"],
  Storage: ["volume", "artifact"],
  Metal: ["machine", "fleet", "image", "lab"],
  Maintenance: ["reboot"],
  Delivery: ["app", "ingress"],
  Monitoring: ["health", "alert", "events", "history", "audit", "otlp"],
  "This program": ["completion", "version"],
};
