import type { Domain } from "../kernel/domain.ts";
import { appCopy } from "./app-copy/app-copy.ts";
import { appService, deployment } from "./application/nouns.ts";
import { acme, certificate } from "./certificate/certificate.ts";
import { certificateGrant } from "./certificate/grant.ts";
import { acmeZone } from "./certificate/zone.ts";
import { cloudCertificate } from "./cloud-certificate/cloud-certificate.ts";
import { endpoint, feed, serviceAddress } from "./discovery/nouns.ts";
import { balancer } from "./ingress/balancer.ts";
import { entrance } from "./ingress/entrance.ts";
import { routePasswordGrant } from "./routing/passwords.ts";
import { routing } from "./routing/routing.ts";
import { vmRoute } from "./vm-route/vm-route.ts";

export const deliveryDomain: Domain = {
  nouns: [
    endpoint,
    feed,
    serviceAddress,
    entrance,
    balancer,
    routing,
    vmRoute,
    acme,
    acmeZone,
    certificate,
    cloudCertificate,
    appService,
    deployment,
    appCopy,
  ],
  secretGrants: [certificateGrant, routePasswordGrant],
};
