import { expect, it, onTestFinished, vi } from "vitest";
import { exit, type Failure } from "../../base/terminal/failure.ts";
import { followToConclusion, noteUncheckedServing, omitStartFault, requireServing, type Following } from "./follow.ts";

const completed = {
  id: "web.4",
  fullName: "notes/web.4",
  service: "web",
  workload: "web",
  state: "completed",
  steps: [{}],
  reason: "",
  from: 2,
  rollsBackAt: null,
};
const running = {
  name: "web",
  fullName: "notes/web",
  state: "running",
  release: 2,
  ready: 1,
  routes: [{}],
  addresses: ["http://notes.example.com/"],
};
const errors = {
  id: "web",
  name: "notes/web",
  why: "it answers with errors",
  outlook: "failing",
  command: "aether why notes/web",
};

/** `deploy --wait` at a cluster that gives these answers. */
async function deploy(deployment: object, service: object, outages: readonly object[] = []) {
  vi.useFakeTimers({ toFake: ["setTimeout", "performance"] });
  onTestFinished(() => void vi.useRealTimers());
  const api = {
    call: async (_method: string, path: string) => {
      if (path.includes("serving")) return { state: outages.length === 0 ? "serves" : "down", outages };
      if (path.includes("deployments")) return deployment;
      return path.includes("app-services") ? service : null;
    },
  };
  let stdout = "";
  const shell = { out: (text: string) => (stdout += text), err: () => undefined };
  const call = { switched: () => false, duration: () => undefined };
  const following = { connection: { api }, call, shell } as unknown as Following;
  const ended = followToConclusion(following, ["web.4"], "end", {}, (all) => requireServing(following, ["web"], all)).then(
    (code) => ({ code }),
    ({ code, message, hint }: Failure) => ({ code, message, hint }),
  );
  await vi.runAllTimersAsync();
  return { ...(await ended), stdout };
}

it("a release that serves ends with its address", async () => {
  expect(await deploy(completed, running)).toEqual({
    code: exit.done,
    stdout: "release 4 of web is complete\nhttp://notes.example.com/\n",
  });
});

it("a release that fails its visitors ends without its address, and with the way back", async () => {
  expect(await deploy(completed, running, [errors])).toEqual({
    code: exit.notReady,
    message: "it is deployed, but notes/web fails",
    hint: "see: aether why notes/web; to go back: aether app rollback notes/web",
    stdout: "release 4 of web is complete\n",
  });
});

it("a rollback says that the earlier release serves, but only if it does", async () => {
  const rolledBack = { ...completed, state: "rolled-back" };
  expect(await deploy(rolledBack, running)).toMatchObject({
    message: "release 4 of web was rolled back\nrelease 2 of notes/web serves",
  });
  expect(await deploy(rolledBack, { ...running, state: "degraded" })).toMatchObject({
    message: "release 4 of web was rolled back",
  });
});

it("the log lines below a verdict do not repeat why an instance could not be started", () => {
  const cause = "crun: executable file `/app/wbe` not found in $PATH: No such file or directory";
  const lines = ["  | pulled", `  | Error: unable to start container 0eb1: ${cause}`];
  expect(omitStartFault(lines, `podman cannot start a container: ${cause}`)).toEqual(["  | pulled"]);
  expect(omitStartFault(lines, undefined)).toEqual(lines);
});

it("only a deployment that is not waited for tells how to learn whether it serves", () => {
  const endOf = (...switches: readonly string[]): string => {
    let stderr = "";
    const call = { switched: (name: string) => switches.includes(name) };
    noteUncheckedServing({ call, shell: { err: (text: string) => (stderr += text) } } as unknown as Following, "notes");
    return stderr;
  };
  expect(endOf()).toBe("to learn whether it serves: deploy with --wait, or: aether why notes\n");
  expect(endOf("wait")).toBe("");
});

it("many releases cost few requests: those that have ended are not polled, and their services come in one list", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "performance"] });
  onTestFinished(() => void vi.useRealTimers());
  const names = Array.from({ length: 100 }, (_, n) => `web-${n}`);
  const slowEndsAt = performance.now() + 900;
  const show = (id: string) => {
    const isSlow = id === "web-0.4" && performance.now() < slowEndsAt;
    return { ...completed, id, service: id.split(".")[0], state: isSlow ? "draining" : "completed" };
  };
  const services = names.map((name, n) => ({ ...running, name, total: n < 3 ? 1 : 0, addresses: [`http://${name}/`] }));
  const asked: string[] = [];
  const api = {
    call: async (_method: string, path: string) => {
      const { pathname, searchParams } = new URL(path, "https://member");
      const [, , list = "", id = ""] = pathname.split("/");
      asked.push(list);
      if (list === "deployment-details") return { deployments: searchParams.get("ids")?.split(",").map(show) };
      return list === "deployments" ? show(id) : null;
    },
    bytes: async () => {
      asked.push("all services");
      return [Buffer.from(`${JSON.stringify({ index: 1, services })}\n`)];
    },
  };
  let stdout = "";
  const shell = { out: (text: string) => (stdout += text), err: () => undefined };
  const call = { switched: () => false, duration: () => undefined };
  const ids = names.map((name) => `${name}.4`);
  const ended = followToConclusion({ connection: { api }, call, shell } as unknown as Following, ids, "end");
  await vi.runAllTimersAsync();
  await ended;
  expect(stdout.match(/http.*/g)).toEqual(names.map((name) => `http://${name}/`));
  expect(asked.filter((list) => list !== "deployments")).toEqual([
    ...["deployment-details", "deployment-details", "all services"],
    ...["workloads", "workloads", "workloads"],
  ]);
});
