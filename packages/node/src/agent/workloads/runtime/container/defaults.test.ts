import { expect, it } from "vitest";
import { taskAt } from "../../private-ports/testing/rig.ts";
import type { Task } from "../runtime.ts";
import { listDefaultCapabilities } from "./defaults.ts";

it("raw sockets go only to an operator's Compose service whose sources the router checks", () => {
  const capabilitiesWith = (changes: Partial<Task>, container: object = {}) => {
    const task = taskAt(25_432, {}, { kind: "container" });
    const template = { ...task.template, container: { peerGroup: "shop", networks: ["default"], ...container } };
    return listDefaultCapabilities({
      ...task,
      template,
      tenant: null,
      network: { link: "veth", address: "10.112.1.9" },
      ...changes,
    });
  };
  expect(capabilitiesWith({})).toEqual(["NET_RAW"]);
  expect(capabilitiesWith({ tenant: "blue" })).toEqual([]);
  expect(capabilitiesWith({ network: { link: "host", address: "10.112.1.9" } })).toEqual([]);
  expect(capabilitiesWith({}, { peerGroup: undefined })).toEqual([]);
  expect(capabilitiesWith({}, { dropCapabilities: ["NET_RAW"] })).toEqual([]);
});
