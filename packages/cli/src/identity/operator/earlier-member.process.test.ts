/** A member of 0.7.0 knows no scopes, and must not take somebody who has one for an operator of the whole cluster. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { deriveCa } from "@aether/node/internal/base/pki/cluster-ca";
import { clientTls } from "@aether/node/internal/base/pki/tls";
import { makeTestClient } from "@aether/node/internal/testing/test-client";
import { chooseContext, readContexts } from "../../base/context/contexts.ts";
import { exit } from "../../base/terminal/failure.ts";
import { earlierCluster } from "../../testing/earlier-cluster.ts";
import { seventhFixture } from "../../testing/release-fixtures.ts";

describe("a member of 0.7.0", { timeout: 180_000 }, () => {
  const { operator, before, today } = earlierCluster(seventhFixture);
  beforeAll(() => before(`cluster bootstrap --config ${operator.file}`), 180_000);

  it("is asked for no access that it would widen", async () => {
    for (const line of [
      `operator add narrow --app shop --file ${operator.folder}/narrow.pem`,
      "operator trust set narrow --app shop --issuer https://ci.invalid --claim repository_id=74",
    ])
      expect.soft(await today(line, exit.rejected)).toContain("upgrade");
    expect(await today("operator list")).not.toContain("narrow");
  });

  it("refuses the access file and the login of somebody with a scope", async () => {
    const { cluster, endpoints } = chooseContext(await readContexts(operator.home), undefined, undefined);
    const ca = await deriveCa(readFileSync(join(operator.clusterFolder, "secret"), "utf8").trim(), cluster.name);
    async function askAs(name: string, isScoped: boolean): Promise<string> {
      const issued = await ca.issue({ clusterId: cluster.id, name, role: "operator", hosts: [], days: 1, issue: 1, isScoped });
      const client = makeTestClient(clientTls({ ca: ca.certificate, ...issued }, { clusterId: cluster.id }), () => endpoints);
      onTestFinished(() => client.close());
      return client.any("GET", "/v1/operators").then(({ status }) => String(status), String);
    }
    const refused = /^40[13]$|hang up|ECONNRESET|EPIPE/;
    expect.soft(await askAs("ci", true)).toMatch(refused);
    expect.soft(await askAs("ci+0123456789~0123abcd", false)).toMatch(refused);
    expect(await askAs("ci", false)).toBe("200");
  });
});
