// Makes a test process offer the curve P-256 first. mysqld otherwise chooses P-384, whose handshake
// takes twice the CPU, and the tests open a new connection for every poll.

import tls from "node:tls";

tls.DEFAULT_ECDH_CURVE = "P-256:X25519:P-384";
