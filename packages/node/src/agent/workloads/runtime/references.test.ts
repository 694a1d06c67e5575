import { specOf } from "@aether/core/internal/workloads/spec/testing/specs";
import type { Template } from "@aether/core/internal/workloads/spec/spec";
import { expect, it } from "vitest";
import { withSecrets } from "../resources/secrets.ts";
import { taskOptions } from "./container/podman.ts";
import { fillCommand, fillText } from "./references.ts";
import type { Task } from "./runtime.ts";

const taskOf = (template: Partial<Template>, host = "10.0.0.7") =>
  ({
    folder: "/data/tasks/t",
    host,
    ports: { http: 20_001 },
    volumes: { data: { path: "/data/volumes/${x}" } },
    serviceAddresses: {
      db: {
        host: "db",
        ports: [
          { name: "sql", port: 5_432 },
          { name: "admin", port: 81 },
        ],
      },
    },
    template: {
      ...specOf().template,
      uses: ["db"],
      ports: [{ name: "http", protocol: "http" }],
      volumes: [{ name: "data", path: "/srv", sizeBytes: 0, driver: "folder" }],
      ...template,
    },
  }) as unknown as Task;
const filled = (task: Task, text: string) => [
  fillCommand(task, [text], {})[0],
  withSecrets(fillText(task, text), null, () => ""),
];

it.each([
  ["${instance:host}:${ports:http}", "10.0.0.7:20001"],
  ["${instance:folder} ${volumes:data}", "/data/tasks/t/work /data/volumes/${x}"],
  ["${services:db} ${services:db.host} ${services:db.port} ${services:db.ports.admin}", "db:5432 db 5432 81"],
  ["$${ports:http} ${PORT}", "${ports:http} ${PORT}"],
])("a process gets %s as %s", (text, value) => {
  expect(filled(taskOf({ references: true }), text)).toEqual([value, value]);
});

it("a spec of 0.5.0 keeps such text", () => {
  expect(filled(taskOf({}), "${ports:http}")).toEqual(["${ports:http}", "${ports:http}"]);
});

it("an IPv6 address has brackets only before a port", () => {
  const task = taskOf({ references: true }, "fd00::7");
  expect(fillCommand(task, ["${instance:host}:${ports:http}", "${instance:host}"], {})).toEqual(["[fd00::7]:20001", "fd00::7"]);
});

it("a container gets what holds inside it", () => {
  const command = ["serve", "${instance:host}:${ports:http}", "${volumes:data}"];
  const task = taskOf({ references: true, kind: "container", command, ports: [{ name: "http", protocol: "http", to: 80 }] });
  const options = taskOptions(task, { environment: {}, files: [], userData: undefined });
  expect(options).toContain('--entrypoint=["serve","0.0.0.0:80","/srv"]');
});

it("a port that the service lacks fails the start by name", () => {
  expect(() => fillText(taskOf({ references: true }), "${services:db.ports.web}")).toThrow("the service db has no port web");
});

const peerOf = (number: string) => ({ name: `etcd-${number}`, number, address: `etcd.${number}.instance.aether` });

it.each([
  ["${instance:name} ${instance:number} ${instance:address}", "etcd-1 1 etcd.1.instance.aether"],
  ["${instance:founder?new:existing}${instance:founder?--bootstrap:}", "existing"],
  [
    "${peers:<name>=http://<address>:2380}",
    "etcd-0=http://etcd.0.instance.aether:2380,etcd-1=http://etcd.1.instance.aether:2380",
  ],
  ["${peers:server.<number>|\n}", "server.0\nserver.1"],
  ["${services:db.peers:<address>:2379| }", "etcd.7.instance.aether:2379"],
  ["${peers.0:<address>:2380} ${services:db.peers.7:<name>}", "etcd.0.instance.aether:2380 etcd-7"],
  ["${peers:-none} $${peers:<name>}", "${peers:-none} ${peers:<name>}"],
])("a member of a group gets %j as %j", (text, value) => {
  const task = {
    ...taskOf({ references: true, peers: { start: "together", hookTimeoutMs: 1_000 } }),
    group: { self: peerOf("1"), isFounder: false, peers: [peerOf("0"), peerOf("1")] },
    servicePeers: { db: [peerOf("7")] },
  };
  expect(filled(task, text)).toEqual([value, value]);
});
