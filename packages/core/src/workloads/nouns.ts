import type { Domain } from "../kernel/domain.ts";
import { artifact } from "./artifact/artifact.ts";
import { access } from "./exec/access.ts";
import { pinnedImage } from "./pinned-image/pinned-image.ts";
import { placement } from "./placement/placement.ts";
import { pool } from "./pool/pool.ts";
import { roster } from "./roster/roster.ts";
import { secretStore } from "./secret-store/secret-store.ts";
import { secretStoreOutage } from "./secret-store-outage/secret-store-outage.ts";
import { secretVersion } from "./secret-version/secret-version.ts";
import { workloadGrant } from "./secret/grants.ts";
import { imageRoutes } from "./secret/image-routes.ts";
import { memberSecretUsers } from "./secret/member-users.ts";
import { successor } from "./successor/successor.ts";
import { tenant } from "./tenant/tenant.ts";
import { nameRoutes } from "./names/routes.ts";
import { addressHold, nic, vmNetwork } from "./network/nouns.ts";
import { hostGrant } from "./host-grant/host-grant.ts";

export const workloadsDomain: Domain = {
  nouns: [
    access,
    artifact,
    pool,
    tenant,
    placement,
    secretStore,
    secretStoreOutage,
    secretVersion,
    vmNetwork,
    nic,
    addressHold,
    successor,
    pinnedImage,
    hostGrant,
    roster,
  ],
  routes: [imageRoutes, nameRoutes],
  secretGrants: [workloadGrant, memberSecretUsers],
};
