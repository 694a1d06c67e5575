/** `aether ingress …`, as data. */
import type { CommandSpec, Flag, Group } from "../../base/terminal/command.ts";
import { allOutputs, detach, duration, tableAndJson, text, timeout } from "../../base/terminal/flags.ts";

export const routeGroups: readonly Group[] = [
  { path: ["ingress"], summary: "Entrance nodes, routes and certificates: how traffic reaches services" },
  { path: ["ingress", "route"], summary: "Which host, path or port leads to which service" },
  { path: ["ingress", "tls"], summary: "The certificates that entrances show" },
];

const integer = (name: string, placeholder: string, about: string): Flag => ({ name, kind: "integer", placeholder, about });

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
    ],
    args: [{ name: "node", about: "nodes with an agent", optional: true, many: true, completion: "node" }],
    flags: [
      { name: "all", kind: "switch", about: "every node that has an agent now" },
      text("address", "IP", "where it listens (default 0.0.0.0)"),
      integer("http-port", "PORT", "default 80"),
      integer("https-port", "PORT", "default 443"),
      {
        ...text("proxy", "KIND", "haproxy, builtin, or auto: HAProxy if it is installed"),
        completion: ["auto", "haproxy", "builtin"],
      },
      text("virtual-address", "IP", "moves to a healthy entrance, by keepalived; none: remove it"),
      text("interface", "NAME", "of the virtual address (default: the one in its network)"),
      integer("router-id", "N", "1 to 255, unique in that network (default: the address's last number)"),
      { ...text("load-balancer", "NAME", "in a cloud: an existing one that is to point at it; none: remove all"), many: true },
      { ...text("trusted-proxy", "NETWORK", "believe its forwarding headers; none: drop everybody's"), many: true },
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
    path: ["ingress", "tls", "list"],
    summary: "Show the certificate of each host that is routed with TLS",
    examples: [{ line: "aether ingress tls list", about: "" }],
    args: [],
    flags: [],
    outputs: allOutputs,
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
    about: "For a certificate of your own, the entrances read its secret again.",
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
