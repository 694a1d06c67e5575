export {
  type HeardStatus as HeardNotes,
  PeerStatus as PeerNotes,
  decodePeerStatus as decodePeerNotes,
  gatherStatuses as gatherNotes,
} from "../../src/member/peer-status.ts";
