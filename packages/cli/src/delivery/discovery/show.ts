/** `aether service list|show`. */
import { addressText } from "@aether/core/internal/kernel/address";
import { nearest } from "@aether/core/internal/kernel/nearest";
import type { ServiceShown, ServiceSummary } from "@aether/core/internal/delivery/discovery/routes";
import { primaryRole } from "@aether/core/internal/workloads/spec/roles";
import { Name } from "@aether/core/internal/workloads/spec/spec";
import { clientOf } from "../../base/context/api.ts";
import { runWithApi } from "../../base/context/connection.ts";
import { allItems, listRoute } from "../../base/context/list-items.ts";
import { roleColumn } from "../../base/placement/text.ts";
import type { Run } from "../../base/terminal/command.ts";
import { Failure } from "../../base/terminal/failure.ts";
import { printResult } from "../../base/terminal/result.ts";
import { renderTable, type Column } from "../../base/terminal/table.ts";
import { checked } from "../../workloads/tenancy/change.ts";
import { factLines } from "../../workloads/workload/spec-text.ts";
import { nameCell } from "@aether/core/internal/workloads/names/words";

type Instance = ServiceShown["instances"][number];

const servicesRoute = listRoute("services", "list", "services", ({ name }) => name);

const portsText = (ports: ServiceSummary["ports"]): string =>
  ports.map(({ name, port }) => (port === null ? name : `${name}=${port}`)).join(", ") || "-";

const columns = (rows: readonly ServiceSummary[]): readonly Column<ServiceSummary>[] => [
  { title: "NAME", cell: nameCell(rows, ({ name }) => name) },
  { title: "DNS NAME", cell: ({ dnsName }) => dnsName },
  { title: "LISTED", cell: ({ listed }) => String(listed), right: true },
  { title: "POOL", cell: ({ pool }) => pool, wide: true },
  { title: "TENANT", cell: ({ tenant }) => tenant ?? "-", wide: true },
  { title: "PORTS", cell: ({ ports }) => portsText(ports), long: "wrap" },
];

const instanceColumns = (service: ServiceShown): readonly Column<Instance>[] => [
  { title: "DNS NAME", cell: ({ dnsName }) => dnsName },
  { title: "NODE", cell: ({ node }) => node },
  { title: "STATE", cell: ({ state }) => state },
  ...(service.roles === undefined ? [] : [roleColumn]),
  { title: "ADDRESS", cell: ({ host, ports }) => (host === null ? "-" : addressText({ host, port: ports[0]?.port ?? 0 })) },
  { title: "PORTS", cell: ({ ports }) => portsText(ports), wide: true },
];

export const list: Run = (call, shell) =>
  runWithApi(call, shell, async (api) => {
    const { index, items } = await allItems(api, servicesRoute);
    const table = renderTable(columns(items), items, call.output === "wide", shell.columns).trimEnd();
    printResult(
      call,
      shell,
      { index, services: items },
      items.length === 0 ? "there is no service; a workload with [[ports]] is one" : table,
    );
  });

export const show: Run = (call, shell) =>
  runWithApi(call, shell, async (api) => {
    const typed = call.arg("name");
    const name = checked(
      call,
      `the name ${JSON.stringify(typed)}`,
      Name,
      typed.toLowerCase().replace(/\.service(?:\.aether\.?)?$/, ""),
    );
    const service = await clientOf(api)
      .services.get(name)
      .catch(async (error: unknown) => {
        if (!(error instanceof Failure) || error.reason !== "not_found") throw error;
        const meant = nearest(name, (await allItems(api, servicesRoute, { limit: 5_000 })).items.map(servicesRoute.idOf));
        throw meant == null ? error : new Failure(error.code, error.message, `did you mean ${meant}?`);
      });
    const facts = factLines({
      service: service.dnsName,
      ...(service.addresses !== undefined && { address: service.addresses.join(", ") }),
      ...(service.roles !== undefined && { roles: Object.values(service.roles).join(", ") }),
      ...(service.tenant !== null && { tenant: service.tenant }),
      pool: service.pool,
      ports: portsText(service.ports),
    });
    const table = renderTable(instanceColumns(service), service.instances, call.output === "wide", shell.columns).trimEnd();
    const primaries = service.instances.filter(({ roles }) => roles?.includes(primaryRole));
    const claimants = primaries.map((one) => one.name).join(" and ");
    const logs = `aether logs ${service.fullName ?? name}`;
    if (primaries.length > 1)
      shell.err(
        `warning: ${claimants} claim to be the primary, so ${service.roles?.[primaryRole]} leads to none; see: ${logs}\n`,
      );
    printResult(
      call,
      shell,
      service,
      `${facts}\n${service.instances.length === 0 ? `no instance runs; see: aether workload show ${service.fullName ?? name}` : table}`,
    );
  });
