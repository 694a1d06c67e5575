/** `aether ingress …`, as data. */
import type { CommandSpec, Flag, Group } from "../../base/terminal/command.ts";
import { allOutputs, detach, duration, tableAndJson, text, timeout, yes } from "../../base/terminal/flags.ts";

export const routeGroups: readonly Group[] = [
  { path: ["ingress"], summary: "Entrance nodes, routes and certificates: how traffic reaches services" },
  { path: ["ingress", "route"], summary: "Which host, path or port leads to which service" },
  { path: ["ingress", "tls"], summary: "The certificates that entrances show" },
  { path: ["ingress", "tls", "zone"], summary: "DNS zones for the DNS challenge, which wildcard certificates need" },
  { path: ["ingress", "maintenance"], summary: "Show visitors a maintenance page, without a release" },
];

const integer = (name: string, placeholder: string, about: string): Flag => ({ name, kind: "integer", placeholder, about });

const maintained = { name: "name", about: "an application, or one service", completion: "app" } as const;
const confirming = [detach, timeout("how long to wait for the entrances (default 1m)")];

export const routeCommands: readonly CommandSpec[] = [
  {
    path: ["ingress", "route", "list"],
    summary: "Show the routes, their URLs and how traffic is split",
    examples: [
      { line: "aether ingress route list", about: "" },
      { line: "aether ingress route list -o wide", about: "with rules and revisions" },
    ],
    args: [],
    flags: [],
    outputs: allOutputs,
    load: () => import("./list.ts"),
  },
  {
    path: ["ingress", "route", "remove"],
    summary: "Close a port that leads to the control plane of a Kubernetes cluster",
    about:
      "This is for a VM route whose AetherCluster is gone. An AetherCluster that exists\n" +
      "opens the port again. To remove a service's route, change its blueprint.",
    examples: [{ line: "aether ingress route remove vm-route.one-3f2a9c1b7e", about: "" }],
    args: [{ name: "name", about: "a name of `aether ingress route list` that begins with vm-route." }],
    flags: [yes],
    outputs: tableAndJson,
    load: () => import("./route-remove.ts"),
  },
  {
    path: ["ingress", "list"],
    summary: "Show the entrances and their proxies",
    examples: [{ line: "aether ingress list", about: "" }],
    args: [],
    flags: [],
    outputs: allOutputs,
    load: () => import("./entrance-list.ts"),
  },
  {
    path: ["ingress", "open"],
    summary: "Make nodes entrances, or change their settings",
    about:
      "What is not given stays as it is. On a local cluster each node gets a loopback address of its own, and ports from 8080 and 8443 on.",
    examples: [
      { line: "aether ingress open edge-1 edge-2", about: "on ports 80 and 443" },
      { line: "aether ingress open edge-1 edge-2 --virtual-address 192.0.2.10", about: "one of them holds this address" },
      { line: "aether ingress open edge-1 --trusted-proxy 10.0.0.0/24", about: "behind a load balancer that ends TLS" },
      { line: "aether ingress open a1 a2 --load-balancer front --trusted-proxy 10.0.0.0/16", about: 'for tls = "cloud"' },
    ],
    args: [{ name: "node", about: "nodes with an agent", optional: true, many: true, completion: "node" }],
    flags: [
      { name: "all", kind: "switch", about: "every node that has an agent now" },
      text("address", "IP", "where it listens (default 0.0.0.0: all addresses, IPv6 too)"),
      integer("http-port", "PORT", "default 80"),
      integer("https-port", "PORT", "default 443"),
      {
        ...text("proxy", "KIND", "haproxy, builtin, or auto: HAProxy, except on a local cluster"),
        completion: ["auto", "haproxy", "builtin"],
      },
      text("virtual-address", "IP", "moves to a healthy entrance, by keepalived; none: remove it"),
      text("interface", "NAME", "of the virtual address (default: the one in its network)"),
      integer("router-id", "N", "1 to 255, unique in that network (default: the address's last number)"),
      { ...text("load-balancer", "NAME", "in a cloud: an existing one that is to point at it; none: remove all"), many: true },
      { ...text("trusted-proxy", "NETWORK", "believe its forwarding headers; none: nobody's"), many: true },
      {
        ...text("proxy-protocol", "on|off", "trusted proxies send the PROXY protocol; needs HAProxy"),
        completion: ["on", "off"],
      },
      text("max-header-size", "SIZE", "of a request or an answer (default 32KiB)"),
      duration("header-timeout", "for a request's header to arrive (default 30s)"),
      duration("connect-timeout", "for an instance to take a connection (default 2s)"),
      duration("queue-timeout", "in a queue (default 30s)"),
      duration("idle-timeout", "of silence in a request or its answer (default 5m)"),
      duration("websocket-timeout", "of silence in a websocket or TCP connection (default 1h)"),
      duration("keep-alive-timeout", "between two requests of a connection (default 65s)"),
      detach,
      timeout("how long to wait until they serve (default 1m)"),
    ],
    outputs: tableAndJson,
    load: () => import("./entrance-open.ts"),
  },
  {
    path: ["ingress", "close"],
    summary: "Stop a node's proxy",
    about: "It takes nothing new, and gives open requests 5 s.",
    examples: [{ line: "aether ingress close edge-2", about: "" }],
    args: [{ name: "node", about: "an entrance", completion: "node" }],
    flags: [detach, timeout("how long to wait for its node (default 1m)")],
    outputs: tableAndJson,
    load: () => import("./entrance-close.ts"),
  },
  {
    path: ["ingress", "maintenance", "on"],
    summary: "Answer visitors with 503 and the routes' maintenance page",
    about: "TCP routes take no new connections. The instances run on, and releases do not end it.",
    examples: [
      { line: "aether ingress maintenance on shop", about: "" },
      { line: "aether ingress maintenance on shop --allow 192.0.2.7 --retry-after 30m", about: "you still reach it" },
    ],
    args: [maintained],
    flags: [
      duration("retry-after", "when clients should come back (default 5m)"),
      { ...text("allow", "NETWORK", "visitors from there are still served"), many: true },
      ...confirming,
    ],
    outputs: tableAndJson,
    load: async () => ({ run: (await import("./maintenance.ts")).on }),
  },
  {
    path: ["ingress", "maintenance", "off"],
    summary: "Serve visitors again",
    examples: [{ line: "aether ingress maintenance off shop", about: "" }],
    args: [maintained],
    flags: confirming,
    outputs: tableAndJson,
    load: async () => ({ run: (await import("./maintenance.ts")).off }),
  },
  {
    path: ["ingress", "tls", "zone", "set"],
    summary: "Name a zone in which the cluster may answer the DNS challenge",
    about: "What no flag names stays as it is. A new zone needs --secret, and either --provider or --server and --key-name.",
    examples: [
      { line: "aether ingress tls zone set example.com --provider cloudflare --secret '${secrets:dns/token}'", about: "" },
      {
        line: "aether ingress tls zone set example.com --server ns1 --key-name aether --secret '${secrets:dns/acme}'",
        about: "",
      },
      { line: "aether ingress tls zone set acme.example.net --delegated example.com", about: "for a domain with a CNAME" },
    ],
    args: [{ name: "zone", about: "a zone at a provider, or one that takes dynamic updates" }],
    flags: [
      { ...text("provider", "NAME", "cloudflare or hetzner"), completion: ["cloudflare", "hetzner"] },
      text("server", "HOST[:PORT]", "its primary name server"),
      text("key-name", "NAME", "of the TSIG key"),
      {
        ...text("algorithm", "NAME", "of the key (default: hmac-sha256)"),
        completion: ["hmac-sha256", "hmac-sha384", "hmac-sha512"],
      },
      text("secret", "REFERENCE", "the API token or the key, under dns/"),
      text("delegated", "A,B", "domains whose _acme-challenge.NAME is a CNAME for NAME.ZONE; or none"),
      { ...text("all-hosts", "on|off", "not only wildcards and their apexes (default off)"), completion: ["on", "off"] },
      text("name-servers", "A,B", "which must have a record; none (default): those of its NS records"),
      duration("propagation-timeout", "how long to wait for them (default 2m)"),
    ],
    outputs: tableAndJson,
    load: async () => ({ run: (await import("./tls-zones.ts")).set }),
  },
  {
    path: ["ingress", "tls", "zone", "list"],
    summary: "Show the zones",
    examples: [{ line: "aether ingress tls zone list", about: "" }],
    args: [],
    flags: [],
    outputs: allOutputs,
    load: async () => ({ run: (await import("./tls-zones.ts")).list }),
  },
  {
    path: ["ingress", "tls", "zone", "remove"],
    summary: "Forget a zone",
    about: "Its wildcard certificates are served until they expire, and are not renewed.",
    examples: [{ line: "aether ingress tls zone remove example.com", about: "" }],
    args: [{ name: "zone", about: "a zone of `aether ingress tls zone list`" }],
    flags: [yes],
    outputs: tableAndJson,
    load: async () => ({ run: (await import("./tls-zones.ts")).remove }),
  },
  {
    path: ["ingress", "tls", "list"],
    summary: "Show the certificate of each host that is routed with TLS",
    about: 'For a route with tls = "cloud", a warning names the DNS record that the cloud waits for.',
    examples: [
      { line: "aether ingress tls list", about: "" },
      { line: "aether ingress tls list -o wide", about: "with the cloud's ids of its certificates" },
    ],
    args: [],
    flags: [],
    outputs: allOutputs,
    findingsOf: ["certificate", "cloud-certificate"],
    load: () => import("./tls-list.ts"),
  },
  {
    path: ["ingress", "tls", "acme"],
    summary: "Name the ACME server that issues certificates",
    examples: [
      { line: "aether ingress tls acme https://acme-v02.api.letsencrypt.org/directory --agree-terms", about: "Let's Encrypt" },
    ],
    args: [{ name: "directory", about: "the URL of its directory" }],
    flags: [
      { name: "agree-terms", kind: "switch", about: "agree to the server's terms of service" },
      text("email", "ADDRESS", "the contact of a new account"),
      { ...text("ca", "FILE", "the authority of a private server's own certificate"), completion: "file" },
    ],
    outputs: tableAndJson,
    load: () => import("./tls-acme.ts"),
  },
  {
    path: ["ingress", "tls", "renew"],
    summary: "Obtain a host's certificate again now",
    about:
      "For a certificate of your own, the entrances read its secret again. " +
      "A cloud renews its certificates itself: the cluster asks it now, and orders a new one if the last has failed.",
    examples: [{ line: "aether ingress tls renew shop.example.com", about: "" }],
    args: [{ name: "host", about: "a host of `aether ingress tls list`" }],
    flags: [timeout("how long to wait for it (default 4m)")],
    outputs: tableAndJson,
    load: () => import("./tls-renew.ts"),
  },
  {
    path: ["ingress", "tls", "ca"],
    summary: "Print the certificate of the cluster's authority",
    examples: [{ line: "aether ingress tls ca > ca.pem", about: "for curl --cacert, or a browser" }],
    args: [],
    flags: [],
    outputs: tableAndJson,
    load: () => import("./tls-ca.ts"),
  },
];
