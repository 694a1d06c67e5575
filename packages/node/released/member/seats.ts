export {
  PeerAddress as Seat,
  readPeerAddresses as readSeats,
  writePeerAddresses as writeSeats,
} from "../../src/member/peer-addresses.ts";
