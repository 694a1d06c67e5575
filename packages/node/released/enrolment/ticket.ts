export { type JoinTokenFor as TicketFor, deriveJoinToken as deriveTicket } from "../../src/enrolment/join-token.ts";
