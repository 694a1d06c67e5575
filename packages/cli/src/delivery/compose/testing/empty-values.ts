const plainKeys = "hostname domainname restart runtime ipc pid uts userns_mode isolation network_mode user stop_signal dns";

/** Keys of a service with an empty value that Compose drops, each with what remains. */
export const emptyValues: readonly (readonly [written: string, meant: string])[] = [
  ...plainKeys.split(" ").map((key) => [`${key}: "\${E:-}"`, ""] as const),
  ["volumes_from: []", ""],
  ['deploy: { mode: "${E:-}", restart_policy: { condition: "${E:-}" } }', "deploy: { restart_policy: {} }"],
  ['build: { context: ., target: "${E:-}", dockerfile: "${E:-}" }', "build: ."],
  ['volumes: [{ type: volume, source: "${E:-}", target: /data, volume: { subpath: "${E:-}" } }]', "volumes: [/data]"],
  ['ports: [{ target: 80, published: "${E:-}", mode: "${E:-}" }]', "ports: [80]"],
];
