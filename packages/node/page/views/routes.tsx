/** How visitors get in: the routes with their URLs, the certificates of their hosts, and the entrances. */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import type { HostCertificate } from "@aether/core/internal/delivery/certificate/routes";
import type { EntranceShown } from "@aether/core/internal/delivery/ingress/routes";
import type { RoutingShown } from "@aether/core/internal/delivery/routing/routes";
import type { Route } from "@aether/core/internal/delivery/routing/spec";
import { call } from "../data/api.ts";
import { may, shown } from "../data/state.ts";
import { useWorld } from "../data/use-read.ts";
import type { View } from "../data/views.ts";
import { Action } from "../parts/action.tsx";
import { Card, Empty, Heading, Loaded, Status, ThingLink, Time } from "../parts/basics.tsx";
import { rowTools } from "../parts/guards.tsx";
import { NodeLink } from "../parts/instances.tsx";
import { matching, Search, Table } from "../parts/table.tsx";
import { aether } from "../text/command.ts";
import type { Hit } from "../text/search.ts";
import { toneOf, type Tone } from "../text/tones.ts";
import { counted, shareText } from "../text/words.ts";
import { nameCell } from "@aether/core/internal/workloads/names/words";

type Routings = { readonly routings: readonly RoutingShown[] };
type Certificates = { readonly acme: string | null; readonly certificates: readonly HostCertificate[] };
type EntranceList = { readonly entrances: readonly EntranceShown[] };

const renewalLabel = (source: HostCertificate["source"]): string => (source === "secret" ? "Read again" : "Renew");
const routeText = (route: Route): string => ("port" in route ? `TCP port ${route.port}` : route.host + route.path);

export const view: View = {
  List: () => (
    <>
      <Heading title="Routes">
        <Search label="Filter routes" />
      </Heading>
      <RouteTable />
      <CertificateCard />
      <Entrances />
    </>
  ),
  search: [findRoutes, findCertificates, findEntrances],
};

async function findRoutes(): Promise<readonly Hit[]> {
  const { routings } = await call<Routings>(`${apiPaths.routings.list}?consistency=stale`);
  return routings.flatMap(({ service, routes, addresses }) =>
    routes.map((route, at) => ({
      kind: "Route",
      name: addresses?.[at] ?? routeText(route),
      detail: service,
      to: { view: "routes", query: { q: service } },
    })),
  );
}

async function findCertificates(): Promise<readonly Hit[]> {
  return (await call<Certificates>(`${apiPaths.tls.list}?consistency=stale`)).certificates.map(({ host, state, source }) => ({
    kind: "Certificate",
    name: host,
    state,
    to: { view: "routes", query: { q: host } },
    isRow: true,
    actions: may(apiPaths.tls.renew(host), "POST") ? [renewalLabel(source)] : [],
  }));
}

async function findEntrances(): Promise<readonly Hit[]> {
  const { entrances } = await call<EntranceList>(`${apiPaths.entrances.list}?consistency=stale`);
  return entrances.map(({ node, state, host }) => ({
    kind: "Entrance",
    name: node,
    state,
    detail: host ?? "",
    to: { view: "routes" },
  }));
}

function RouteTable() {
  const read = useWorld<Routings>(apiPaths.routings.list, ["routing", "entrance", "alert"]);
  return (
    <div class="card">
      <Loaded read={read}>
        {({ routings }) => {
          const rows = routings.flatMap((routing) =>
            routing.routes.map((route, at) => ({ ...routing, route, url: routing.addresses?.[at] })),
          );
          const serviceName = nameCell(routings, ({ service }) => service);
          return (
            <Table
              label="Routes"
              rows={matching(rows, ({ url, route, service, fullName, tenant }) => [
                url,
                routeText(route),
                service,
                fullName,
                tenant,
              ])}
              keyOf={({ service, route }) => `${service} ${routeText(route)}`}
              empty={rows.length === 0 ? <Empty>No service has a route. An application declares them in its file.</Empty> : null}
              columns={{
                Address: ({ url, route }) =>
                  url === undefined || "port" in route || url.includes("*") ? (
                    (url ?? routeText(route))
                  ) : (
                    <a href={url} target="_blank" rel="noreferrer">
                      {url}
                    </a>
                  ),
                State: (row) => <RouteStatus routing={row} hasEntrance={row.url !== undefined} />,
                Service: (row) => <ThingLink thing={`app-service/${row.service}`}>{serviceName(row)}</ThingLink>,
                Traffic: ({ sides, service }) =>
                  sides.map(({ name, weight, instances }) => (
                    <div key={name}>
                      {shareText(weight)} to {counted(instances.length, "instance")}
                      {sides.length > 1 && <span class="quiet"> of {name.replace(`${service}-r`, "release ")}</span>}
                    </div>
                  )),
                Redirects: ({ route }) => "host" in route && (route.redirectHost ?? (route.redirectHttps && "to HTTPS")),
                Port: ({ route }) => route.to,
                Access: ({ route }) => (
                  <>
                    {"passwordSecret" in route && <div>password</div>}
                    {route.allow && <div>only from {route.allow.join(", ")}</div>}
                  </>
                ),
                Tenant: ({ tenant }) => tenant,
                Actions: (row) =>
                  may(apiPaths.routings.beginMaintenance(row.service), "PUT") && rowTools(<MaintenanceSwitch routing={row} />),
              }}
            />
          );
        }}
      </Loaded>
    </div>
  );
}

function MaintenanceSwitch({ routing }: { readonly routing: RoutingShown }) {
  const { service, fullName: name = service, maintenance } = routing;
  if (maintenance !== undefined)
    return (
      <Action
        label="End maintenance"
        command={aether`ingress maintenance off ${name}`}
        path={apiPaths.routings.endMaintenance(service)}
        method="DELETE"
        done={`The maintenance of ${name} has ended.`}
      />
    );
  return (
    <Action
      label="Maintenance"
      question={`Put ${name} into maintenance?`}
      command={aether`ingress maintenance on ${name}`}
      path={apiPaths.routings.beginMaintenance(service)}
      method="PUT"
      body={() => ({ retryAfterMs: 300_000 })}
      done={`${name} is in maintenance.`}
    >
      <p>All its routes answer with 503 and their maintenance page, and take no new TCP connections. Its instances run on.</p>
    </Action>
  );
}

function RouteStatus({
  routing: { sides, behind, maintenance, findings: [finding] = [] },
  hasEntrance,
}: {
  readonly routing: RoutingShown;
  readonly hasEntrance: boolean;
}) {
  if (!hasEntrance) return <Status of="no entrance serves" tone="bad" />;
  if (maintenance !== undefined && behind.length === 0) return <Status of="in maintenance" tone="warn" />;
  if (finding !== undefined) return <Status of={finding.rule} tone={toneOf(finding.severity)} />;
  if (sides.every(({ instances }) => instances.length === 0)) return <Status of="no instance" tone="warn" />;
  return behind.length > 0 ? (
    <Status of="" tone="busy" children={`waits for ${behind.join(", ")}`} />
  ) : (
    <Status of="routed" tone="good" />
  );
}

const certificateTones: Readonly<Record<HostCertificate["state"], Tone>> = {
  given: "idle",
  pending: "busy",
  issued: "good",
  renewing: "busy",
  failed: "bad",
};

function drawCertificateSource({ source, secret }: HostCertificate, acme: Certificates["acme"]) {
  if (source === "secret") return <ThingLink thing={`secret/${secret}`} />;
  if (source === "cloud") return "the cloud";
  if (source === "acme") return acme ?? "ACME";
  return "the cluster's CA";
}

function CertificateCard() {
  const read = useWorld<Certificates>(apiPaths.tls.list, ["certificate", "cloud-certificate", "acme"]);
  return (
    <Card title="Certificates">
      <Loaded read={read}>
        {({ certificates, acme }) => (
          <Table
            label="Certificates"
            rows={matching(certificates, ({ host, state }) => [host, state])}
            keyOf={({ host, source }) => (source === "cloud" ? `${host} cloud` : host)}
            empty={certificates.length === 0 ? <Empty>No route has TLS.</Empty> : null}
            columns={{
              Host: ({ host }) => host,
              State: ({ state, notAfter }) =>
                (notAfter ?? Infinity) < shown().now ? (
                  <Status of="expired" tone="bad" />
                ) : (
                  <Status of={state} tone={certificateTones[state]} />
                ),
              Expires: ({ notAfter }) => notAfter !== null && <Time at={notAfter} />,
              From: (certificate) => drawCertificateSource(certificate, acme),
              Problem: ({ message }) => message,
              Actions: ({ host, source }) =>
                may(apiPaths.tls.renew(host), "POST") &&
                rowTools(
                  <Action
                    label={renewalLabel(source)}
                    command={aether`ingress tls renew ${host}`}
                    path={apiPaths.tls.renew(host)}
                    done={`The certificate of ${host} is being renewed.`}
                  />,
                ),
            }}
          />
        )}
      </Loaded>
    </Card>
  );
}

const entranceTones: Readonly<Record<EntranceShown["state"], Tone>> = {
  starting: "busy",
  serving: "good",
  waiting: "warn",
  failed: "bad",
  closing: "busy",
  silent: "warn",
  lost: "bad",
};

function Entrances() {
  const read = useWorld<EntranceList>(apiPaths.entrances.list, ["entrance", "agent"]);
  return (
    <Card title="Entrances">
      <Loaded read={read}>
        {({ entrances }) => (
          <Table
            label="Entrances"
            rows={entrances}
            keyOf={({ node }) => node}
            empty={
              <Empty command="aether ingress open --help">No node takes the traffic of visitors. To learn how to open one:</Empty>
            }
            columns={{
              Node: ({ node }) => <NodeLink name={node} />,
              State: ({ state }) => <Status of={state} tone={entranceTones[state]} />,
              Address: ({ host }) => host,
              "Virtual address": ({ settings }) => settings.virtual?.address,
              Ports: ({ settings }) => `${settings.httpPort}, ${settings.httpsPort}`,
              Proxy: ({ proxy }) => proxy,
              Problem: ({ message }) => message,
            }}
          />
        )}
      </Loaded>
    </Card>
  );
}
