import { viewKey } from "../../kernel/view-key.ts";
import type { CertificateView } from "./view.ts";

/** Where a routed host's certificate is, and its open ACME challenge, under the host. All entrances get it. */
export const certificatesInView = viewKey<CertificateView>("certificate");
