import { specOf } from "@aether/core/internal/workloads/spec/testing/specs";
import { expect, it } from "vitest";
import type { AgentFolder } from "../../folder.ts";
import type { Task } from "../../workloads/runtime/runtime.ts";
import { emptyView, nextView } from "../../link/view.ts";
import { NodeNames } from "./node-names.ts";

it("below feature level 6 a task waits for no lasting address, and none takes the name of a host that it knows", async () => {
  const names = new NodeNames({
    folder: { path: "/nowhere" } as AgentFolder,
    key: "key",
    log: { info: () => undefined, warn: () => undefined },
    clock: { now: () => 0, after: () => () => undefined },
    launcher: { locate: () => expect.unreachable() },
    supervisor: () => ({ recordOf: () => undefined, tasks: [] }),
  });
  const db = { node: "a1", pool: "default", host: "127.0.0.1", ports: [{ name: "sql", protocol: "tcp", port: 5_432 }] };
  names.directory.take({ whole: true, things: { "endpoint/db.0.a": db }, removed: [] });
  const task = {
    id: "web.0.a",
    workload: "web",
    tenant: null,
    template: specOf({}, { uses: ["db"], dns: false }).template,
  } as Task;
  const awaitedAt = (level: number) => {
    const view = nextView(emptyView, {
      t: "view",
      level,
      epoch: emptyView.epoch,
      whole: true,
      things: {},
      removed: [],
      refused: {},
    });
    names.obey({ view, leaseUntil: 0 });
    return names.awaitedBy(task);
  };
  expect([awaitedAt(6), awaitedAt(5)]).toEqual(["db", undefined]);
  const attached = await names.attach(task);
  expect([attached.serviceAddresses, attached.serviceVariables?.["AETHER_SERVICE_DB_PORT"]]).toEqual([{}, "5432"]);
});
