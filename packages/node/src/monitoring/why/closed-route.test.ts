/** A deployment opens no secret, so only an entrance finds that a route's passwords are malformed. */
import { findOutage } from "@aether/core/internal/delivery/application/outage";
import { formatClosure } from "@aether/core/internal/delivery/routing/closure";
import { expect, it } from "vitest";
import { serviceText } from "../../delivery/deployments/testing/site.ts";
import { WhySite } from "./testing/why-site.ts";

const cause = "is closed and answers 503, because of its secret staff: line 1 is not USER:PASSWORD";

it("a deployment that first names malformed passwords does not serve, and why has the cause at once", async () => {
  const site = new WhySite();
  site.setSecret("staff");
  await site.deploy(serviceText(1));
  await site.pass(120_000);
  await site.deploy(serviceText(1).replace('.com" }', '.com", password_secret = "staff" }'));
  const message = formatClosure("staff", "line 1 is not USER:PASSWORD");
  site.receipt("edge", "ReportEntrance", "edge", { phase: "serving", proxy: "builtin", host: "192.0.2.1", message });
  await site.pass(500);

  expect(findOutage(site.world, "web", site.clock.now())).toMatchObject({
    why: expect.stringContaining(cause),
    outlook: "failing",
  });
  for (const thing of ["shop", "shop/web", "web.example.com"]) {
    expect(await site.chain(thing)).toContain(cause);
    const { next, undo } = await site.ask(thing);
    expect(next ?? undo).toContain("aether secret set staff -");
  }
});
