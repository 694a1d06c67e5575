import type { ProxyKind } from "@aether/core/internal/delivery/ingress/settings";
import { haproxyObstacle } from "../delivery/ingress/haproxy/haproxy.ts";

/** Until its cluster has left the level of 0.8.0, an entrance is told `auto`, which there means HAProxy if the node has one. */
export const findUndecidedProxy = async (): Promise<ProxyKind> => ((await haproxyObstacle()) === null ? "haproxy" : "builtin");
