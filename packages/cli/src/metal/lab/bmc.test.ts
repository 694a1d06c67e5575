import { execFile, spawnSync } from "node:child_process";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { promisify } from "node:util";
import { afterAll, beforeAll, beforeEach, describe, expect, it } from "vitest";
import { bmcListener, type Managed } from "./bmc.ts";
import { consoleLines } from "./console-lines.ts";
import { listBoxes } from "./lab-file.ts";

const did: string[] = [];
const machines = listBoxes({ id: "00ab", machines: 2, bond: false }).map((box): Managed => ({
  box,
  ports: [{ name: "", vlan: null, isUp: true, forwarded: 0, dropped: 0 }],
  isOn: true,
  poweredOn: 1,
  fault: null,
  bootsFromMedium: false,
  on: () => void did.push(`${box.name} on`),
  cut: async (restarts) => void did.push(`${box.name} ${restarts === true ? "reset" : "off"}`),
  setLink: (nic, isUp) => void did.push(`${box.name} ${nic} ${isUp}`),
}));
const server = createServer(bmcListener("secret", async () => machines));
const host = (): string => `127.0.0.1:${(server.address() as AddressInfo).port}`;

const status = async (method: string, path: string, body?: string, login = "lab:secret"): Promise<number> =>
  (
    await fetch(`http://${host()}/redfish/v1/Systems/${path}`, {
      method,
      body: body ?? null,
      headers: { authorization: `Basic ${btoa(login)}` },
    })
  ).status;

beforeAll(() => once(server.listen(0, "127.0.0.1"), "listening"));
beforeEach(() => void (did.length = 0));
afterAll(() => server.close().closeAllConnections());

describe("the lab's BMC", () => {
  it.skipIf(spawnSync("sh", ["-c", "command -v redfishtool"]).status !== 0)("obeys DMTF's own client", async () => {
    const login = ["-r", host(), "-u", "lab", "-p", "secret", "-S", "Never", "Systems", "-I", "box2"];
    for (const words of ["setBootOverride Once Cd", "reset ForceRestart"])
      await promisify(execFile)("redfishtool", [...login, ...words.split(" ")]);
    expect(machines.map(({ bootsFromMedium }) => bootsFromMedium)).toEqual([false, true]);
    expect(did).toEqual(["box2 reset"]);
  });

  it("takes Usb for the medium, as the hints of machines advise", async () => {
    expect(await status("PATCH", "box1", '{"Boot":{"BootSourceOverrideTarget":"Usb"}}')).toBe(204);
    expect(machines[0]?.bootsFromMedium).toBe(true);
    expect(await status("PATCH", "box1", '{"Boot":{"BootSourceOverrideTarget":"None"}}')).toBe(204);
  });

  it.each([
    [401, "POST", "box1/Actions/ComputerSystem.Reset", '{"ResetType":"ForceOff"}', "lab:guess"],
    [404, "POST", "box3/Actions/ComputerSystem.Reset", '{"ResetType":"ForceOff"}', undefined],
    [400, "POST", "box1/Actions/ComputerSystem.Reset", '{"ResetType":"constructor"}', undefined],
    [400, "POST", "box1/Actions/ComputerSystem.Reset", "{", undefined],
    [400, "POST", "box1/Actions/Oem/Aether.SetLink", '{"Card":2,"Up":true}', undefined],
    [400, "PATCH", "box1", '{"Boot":{"BootSourceOverrideTarget":"Pxe"}}', undefined],
    [405, "DELETE", "box1", undefined, undefined],
  ])("answers %i to %s %s %s, and does nothing", async (expected, method, path, body, login) => {
    expect(await status(method, path, body, login)).toBe(expected);
    expect([did, machines[0]?.bootsFromMedium]).toEqual([[], false]);
  });
});

it("a console's text cannot steer the terminal", () => {
  expect(consoleLines("\u001B[2J\u001B[01;01H\u001B[=3hBdsDxe: loading\r\n\r\nok\u0007\u202E\r\n")).toBe(
    "BdsDxe: loading\nok\\u0007\\u202e\n",
  );
});
