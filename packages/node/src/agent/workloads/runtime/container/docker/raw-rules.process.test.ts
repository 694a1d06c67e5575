/** Docker 28's rules in real iptables, as a neighbouring host meets them. All hosts are network namespaces of the test's own. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { hasIptables, iptablesScript } from "../../../../network/testing/site.ts";
import { canMakeSite, Site } from "../../../private-ports/testing/site.ts";
import { DockerRules } from "./rules.ts";

/** After integration/network/bridge/iptablesdoc in moby/moby. The site's interface to its container is called podman0. */
const dockerRules = `*raw
-A PREROUTING -d 10.89.0.2 ! -i podman0 -j DROP
-A PREROUTING -p tcp -d 127.0.0.1 --dport 8081 ! -i lo -j DROP
COMMIT
*nat
:DOCKER - [0:0]
-A PREROUTING -m addrtype --dst-type LOCAL -j DOCKER
-A DOCKER -p tcp -d 192.0.2.2 --dport 8080 -j DNAT --to-destination 10.89.0.2:5432 ! -i podman0
-A DOCKER -p tcp -d 127.0.0.1 --dport 8081 -j DNAT --to-destination 10.89.0.2:5432 ! -i podman0
COMMIT
*filter
:DOCKER - [0:0]
:DOCKER-FORWARD - [0:0]
-A FORWARD -j DOCKER-FORWARD
-A DOCKER-FORWARD -o podman0 -j DOCKER
-A DOCKER ! -i podman0 -o podman0 -p tcp -d 10.89.0.2 --dport 5432 -j ACCEPT
-A DOCKER ! -i podman0 -o podman0 -j DROP
COMMIT
`;

const published = "tcp:192.0.2.2:8080";
const direct = "tcp:10.89.0.2:5432";

it.skipIf(!canMakeSite || !hasIptables)(
  "a container's own address closes again after a flush of raw",
  { timeout: 90_000 },
  async () => {
    const folder = mkdtempSync(join(tmpdir(), "aether-rules-"));
    const site = new Site();
    onTestFinished(() => {
      site.close();
      rmSync(folder, { recursive: true });
    });
    for (const program of ["iptables", "iptables-save", "iptables-restore"])
      writeFileSync(join(folder, program), iptablesScript("nft", program), { mode: 0o700 });
    const run = (program: string, words: readonly string[], input: string | Buffer = ""): Promise<string> => {
      writeFileSync(join(folder, "input"), input);
      return site.run("node", `${folder}/${program} ${words.join(" ")} <${folder}/input`);
    };
    await site.open();
    await site.nft("flush ruleset");
    await run("iptables-restore", [], dockerRules);
    await site.serve("container", [5432]);
    await site.run("stranger", "ip route add 10.89.0.0/16 via 192.0.2.2");
    const rules = new DockerRules(folder, {
      identifyDaemon: () => "first",
      listInterfaces: () => [],
      listContainers: async () => [{ Id: "own", NetworkSettings: { Networks: { aether: { IPAddress: "10.89.0.2" } } } }],
      run: (program, words, options) => run(program, words, options?.input),
    });
    const listRaw = () => run("iptables", ["-t", "raw", "-S"]);
    const before = await listRaw();
    await rules.check();

    await run("iptables", ["-t", "raw", "-F"]);
    expect(await site.reached("stranger", [published, direct])).toEqual([published, direct]);
    await rules.check();
    expect(await site.reached("stranger", [published, direct])).toEqual([published]);
    expect(await listRaw()).toBe(before);

    await site.nft("flush ruleset");
    await rules.check();
    await rules.check();
    expect(await site.reached("stranger", [published, direct])).toEqual([published]);
    expect(await listRaw()).toBe(before);
  },
);
