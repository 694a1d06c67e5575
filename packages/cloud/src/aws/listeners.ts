/**
 * Puts ACM's certificates on the HTTPS listeners of the load balancers that lead to a target group. Only a listener's list of certificates
 * is changed, from which AWS chooses by SNI. Its default certificate belongs to the operator.
 */
import { absentAsNull, asEffect } from "../contract/failure.ts";
import type { Certificates } from "../contract/provider.ts";
import type { ApiClient } from "../http/api-client.ts";
import type { Elb } from "./elb.ts";
import { fault } from "./failure.ts";
import { formCaller, readAll, type Params } from "./wire.ts";
import type { XmlNode } from "./xml.ts";

type Call = ReturnType<typeof formCaller>;

export function makeListenerCertificates(client: ApiClient, elb: Elb): Required<Pick<Certificates, "attach" | "detach">> {
  const call = formCaller(client, "query", "2015-12-01");
  const change = (action: string, listener: string, ref: string, signal: AbortSignal) => {
    const params: Params = [
      ["ListenerArn", listener],
      ["Certificates.member.1.CertificateArn", ref],
    ];
    return call(action, listener, params, signal);
  };
  return {
    attach: (ref, lb) =>
      asEffect(async (signal) => {
        const listeners = await findHttpsListeners(call, elb, lb, signal);
        if (listeners.length === 0) {
          const message = `no Application Load Balancer with an HTTPS listener leads to the target group ${lb}; add such a listener`;
          throw fault({ _tag: "Unsupported", capability: "certificates", op: `attach certificate to ${lb}`, message });
        }
        for (const listener of listeners)
          if ((await findUse(call, listener, ref, signal)) === "none")
            await change("AddListenerCertificates", listener, ref, signal);
      }),
    detach: (ref, lb) =>
      asEffect(async (signal) => {
        for (const listener of await findHttpsListeners(call, elb, lb, signal)) {
          const use = await findUse(call, listener, ref, signal);
          if (use === "default") {
            const message = `it is the default certificate of the listener ${listener}; give the listener another`;
            throw fault({ _tag: "Conflict", kind: "exists", op: `detach certificate from ${lb}`, message });
          }
          if (use === "listed") await change("RemoveListenerCertificates", listener, ref, signal);
        }
      }),
  };
}

/** The TLS listener of a Network Load Balancer does not count: it sends no X-Forwarded-Proto, so a redirect to HTTPS would never end. */
async function findHttpsListeners(call: Call, elb: Elb, lb: string, signal: AbortSignal): Promise<readonly string[]> {
  const group = await elb.group(lb, signal).catch(absentAsNull);
  const listeners: XmlNode[] = [];
  for (const balancer of group?.balancers ?? [])
    listeners.push(...(await readAll(call, "DescribeListeners", [["LoadBalancerArn", balancer]], "Listeners", signal)));
  return listeners.filter((one) => one.childText("Protocol") === "HTTPS").map((one) => one.childText("ListenerArn"));
}

/** A default certificate that is in the list too appears twice. */
async function findUse(call: Call, listener: string, ref: string, signal: AbortSignal): Promise<"default" | "listed" | "none"> {
  const all = await readAll(call, "DescribeListenerCertificates", [["ListenerArn", listener]], "Certificates", signal);
  const found = all.filter((one) => one.childText("CertificateArn") === ref);
  if (found.length === 0) return "none";
  return found.some((one) => one.childText("IsDefault") === "true") ? "default" : "listed";
}
