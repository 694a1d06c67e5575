/** Things of the fake as the vendor's JSON shows them, with every field that its model requires. */
import { X509Certificate } from "node:crypto";
import type { MachineAddresses } from "../machines.ts";
import { balancerTypeJson, imageJson, locationJson, serverTypeJson, type FakeImage, type FakeServerType } from "./catalogue.ts";

export interface FakeAction {
  readonly id: number;
  readonly command: string;
  readonly startedAt: number;
  readonly endsAt: number;
  readonly resource: { readonly id: number; readonly type: string };
  readonly error: { readonly code: string; readonly message: string } | null;
}

export interface FakeServer {
  readonly id: number;
  readonly name: string;
  readonly type: FakeServerType;
  readonly image: FakeImage;
  readonly location: string;
  readonly createdAt: number;
  readonly userData: string;
  readonly publicNet: boolean;
  readonly networks: readonly number[];
  readonly firewalls: readonly number[];
  readonly placementGroup: number | undefined;
  /** Where the machine has a network of its own. */
  readonly addresses: MachineAddresses | undefined;
  /** When the networks are attached, which is an action beside the start: until then it has no private address. */
  readonly attachedAt: number;
  /** Where its processes really listen, or null where nothing runs. */
  readonly listensAt: string | null;
  labels: Record<string, string>;
  status: string;
  /** What it becomes, and when; "gone" removes it. */
  next: { readonly at: number; readonly status: string }[];
}

export interface FakeService {
  readonly listen_port: number;
  readonly destination_port: number;
}

export interface FakeBalancer {
  readonly id: number;
  readonly name: string;
  readonly networks: readonly number[];
  /** Only one that was made through the API has labels. */
  labels?: Readonly<Record<string, string>>;
  readonly address?: string;
  services?: readonly FakeService[];
  targets: { type: "server"; server: { id: number }; use_private_ip: boolean }[];
  /** `k=v,k=v`: a target that stands for all servers with these labels. */
  selector: string | null;
  /** The certificates of its HTTPS service at port 443, if it has that service. */
  certificates?: readonly number[];
}

export interface FakeCertificate {
  readonly id: number;
  readonly name: string;
  readonly certificate: string;
  readonly labels: Record<string, string>;
  readonly createdAt: number;
  /** Of one that Hetzner issues. */
  readonly managed?: { readonly domains: readonly string[]; issuance: "pending" | "completed" | "failed" };
}

const iso = (at: number): string => new Date(at).toISOString();
const address = (id: number, last: number): string => `10.${Math.floor(id / 250) % 250}.${id % 250}.${last}`;

export function actionJson(action: FakeAction, now: number) {
  const isOver = now >= action.endsAt;
  const finalStatus = action.error === null ? "success" : "error";
  return {
    id: action.id,
    command: action.command,
    status: isOver ? finalStatus : "running",
    progress: isOver ? 100 : 0,
    started: iso(action.startedAt),
    finished: isOver ? iso(action.endsAt) : null,
    resources: [action.resource],
    error: isOver ? action.error : null,
  };
}

export function serverJson(server: FakeServer, now: number) {
  const { id, location } = server;
  return {
    id,
    name: server.name,
    status: server.status,
    created: iso(server.createdAt),
    public_net: {
      ipv4: server.publicNet
        ? {
            id: id + 1,
            ip: server.addresses?.publicIp ?? server.listensAt ?? address(id, 1),
            blocked: false,
            dns_ptr: "server.example",
          }
        : null,
      ipv6: server.publicNet ? { id: id + 2, ip: `2001:db8:${id.toString(16)}::/64`, blocked: false, dns_ptr: [] } : null,
      floating_ips: [],
      firewalls: [],
    },
    private_net: (now < server.attachedAt ? [] : server.networks).map((network) => ({
      network,
      ip: server.addresses?.privateIp ?? server.listensAt ?? address(id, 2),
      alias_ips: [],
      mac_address: "86:00:ff:2a:7d:e1",
    })),
    server_type: serverTypeJson(server.type),
    location: locationJson(location),
    image: imageJson(server.image),
    iso: null,
    rescue_enabled: false,
    locked: false,
    backup_window: null,
    outgoing_traffic: null,
    ingoing_traffic: null,
    included_traffic: 21_990_232_555_520,
    protection: { delete: false, rebuild: false },
    labels: server.labels,
    volumes: [],
    load_balancers: [],
    primary_disk_size: server.type.disk,
    placement_group: null,
  };
}

const targetsJson = (targets: FakeBalancer["targets"], healthOf: (server: number) => string) =>
  targets.map((target) => ({ ...target, health_status: [{ listen_port: 443, status: healthOf(target.server.id) }] }));

/** `chosen`: servers that its selector chooses. */
export const balancerJson = (balancer: FakeBalancer, chosen: readonly number[], healthOf: (server: number) => string) => ({
  id: balancer.id,
  name: balancer.name,
  public_net: {
    enabled: true,
    ipv4: { ip: balancer.address ?? "192.0.2.1", dns_ptr: "lb.example" },
    ipv6: { ip: "2001:db8::1", dns_ptr: "lb.example" },
  },
  private_net: balancer.networks.map((network) => ({ network, ip: "10.0.0.9" })),
  location: locationJson("fsn1"),
  load_balancer_type: balancerTypeJson([]),
  protection: { delete: false },
  labels: balancer.labels ?? {},
  created: iso(0),
  services: balancer.certificates === undefined ? (balancer.services ?? []) : [httpsServiceJson(balancer.certificates)],
  targets: [
    ...targetsJson(balancer.targets, healthOf),
    ...(balancer.selector === null
      ? []
      : [
          {
            type: "label_selector",
            label_selector: { selector: balancer.selector },
            use_private_ip: false,
            targets: targetsJson(
              chosen.map((id) => ({ type: "server", server: { id }, use_private_ip: false })),
              healthOf,
            ),
          },
        ]),
  ],
  algorithm: { type: "round_robin" },
  outgoing_traffic: null,
  ingoing_traffic: null,
  included_traffic: 10_000,
});

const httpsServiceJson = (certificates: readonly number[]) => ({
  protocol: "https",
  listen_port: 443,
  destination_port: 80,
  proxyprotocol: false,
  health_check: { protocol: "tcp", port: 80, interval: 15, timeout: 10, retries: 3 },
  http: { certificates },
});

/** Until Hetzner has issued a certificate, it has no text and no dates. The only failure here is a zone that Hetzner does not have. */
const managedJson = ({ domains, issuance }: NonNullable<FakeCertificate["managed"]>) => ({
  type: "managed",
  domain_names: domains,
  status: {
    issuance,
    renewal: "unavailable",
    error: issuance === "failed" ? { code: "dns_zone_not_found", message: "DNS zone not found" } : null,
  },
  ...(issuance !== "completed" && { certificate: null, fingerprint: null, not_valid_before: null, not_valid_after: null }),
});

/** Of what is a certificate; some tests give it less. */
function domainsOf(pem: string): readonly string[] {
  try {
    return new X509Certificate(pem).subjectAltName?.split(", ").map((name) => name.replace("DNS:", "")) ?? [];
  } catch {
    return ["api.example.com"];
  }
}

export const certificateJson = (certificate: FakeCertificate) => ({
  id: certificate.id,
  name: certificate.name,
  labels: certificate.labels,
  type: "uploaded",
  certificate: certificate.certificate,
  created: iso(certificate.createdAt),
  not_valid_before: iso(certificate.createdAt),
  not_valid_after: iso(certificate.createdAt + 90 * 86_400_000),
  domain_names: domainsOf(certificate.certificate),
  fingerprint: "03:c7:55:9b:2a:d1:04:17:09:f6:d0:7f:18:34:63:d4:3e:5f",
  status: null,
  used_by: [],
  ...(certificate.managed && managedJson(certificate.managed)),
});
