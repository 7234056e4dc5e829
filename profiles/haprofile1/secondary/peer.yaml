# The peer server "secondary" of the pair haprofile1. Each key has a comment that explains it;
# `lockstep options` lists all keys. Relative paths start at LOCKSTEP_HOME (default: run/ in the
# project directory). Edit only the values: scripts/docs.ts generates the comments.

# Position of this server in the pair. Either server can be active. One of primary, secondary.
# Required.
server: secondary

# Kind of server. A peer server handles the messages of one site. An enterprise server also keeps
# the configuration of peer servers. A member handles no messages; it only runs services
# (docs/features/members.md). One of peer, enterprise, member. Default: peer. Must be the same on
# both servers.
kind: peer

# Name and secret with which the two servers authenticate each other.
pair:
  # Name of the pair. Servers of different pairs refuse each other. Text. Required. Must be the same
  # on both servers.
  name: haprofile1
  # Secret with which the two servers authenticate each other. Use at least 20 random characters,
  # and make sure that only the server's user can read the profile. A secret text. Required. Must be
  # the same on both servers.
  secret: shipped-with-lockstep-change-me

# Source of a peer server's configuration. docs/setup/enterprise.md shows how to set it up.
enterprise:
  # For peer servers: admin port of the enterprise server that supplies the settings missing from
  # this file, for example http://10.0.0.5:8303. Empty: this file has all settings. Text. Default:
  # empty. Must be the same on both servers.
  primaryUrl: ""
  # Enterprise servers to try if `primaryUrl` is not responding. An address, or a list of them.
  # Default: empty. Must be the same on both servers.
  backupUrls: []
  # Shared secret of the enterprise servers and their peer servers. It proves where a configuration
  # comes from. A secret text. Default: empty. Must be the same on both servers.
  secret: ""

# The other server of the pair: its addresses for this server and for clients.
peer:
  # Address of the other server in the private network. Text. Required. Must match the other
  # server's backchannel.host.
  host: 127.0.0.1
  # Backchannel port of the other server. A port from 1 to 65535. Default: 8300. Must match the
  # other server's backchannel.port.
  port: 7301
  # Address of the other server for clients. Clients are told to fail over to it. Empty: peer.host.
  # Text. Default: empty.
  clientHost: ""
  # Port to which TCP clients are told to fail over. A port from 1 to 65535. Default: 1883. Must
  # match the other server's listeners.mqtt.port.
  clientPort: 1883
  # Port to which TLS clients are told to fail over. A port from 1 to 65535. Default: 8883. Must
  # match the other server's listeners.mqtts.port.
  clientMqttsPort: 8883
  # Port to which WebSocket clients are told to fail over. A port from 1 to 65535. Default: 8083.
  # Must match the other server's listeners.ws.port.
  clientWsPort: 8083
  # Port to which secure WebSocket clients are told to fail over. A port from 1 to 65535. Default:
  # 8084. Must match the other server's listeners.wss.port.
  clientWssPort: 8084
  # Port for commands on the other server. A port from 1 to 65535. Default: 8301. Must match the
  # other server's admin.port.
  adminPort: 8301
  # Port of the other server's web console. 0: it has none. A port from 0 to 65535. Default: 8380.
  # Must match the other server's web.port.
  webPort: 8381
  # Address at which browsers reach the other server's web console: its web.address. Empty:
  # peer.clientHost and peer.webPort. Text. Default: empty. Must match the other server's
  # web.address.
  webAddress: ""

# Private connection between the two servers for heartbeats, states and replication.
backchannel:
  # Address on which this server listens for the other server: its address in the private network
  # between them. The default works only if both servers run on one machine. Text. Default:
  # 127.0.0.1.
  host: 127.0.0.1
  # Port on which this server listens for the other server. A port from 1 to 65535. Default: 8300.
  port: 7302
  # Interval between attempts to connect to the other server. A shorter interval detects a restarted
  # server sooner. A time from 20 ms to 1 min (without a unit: milliseconds). Default: 250.
  dialInterval: 250
  # Encryption between the two servers. They authenticate each other with pair.secret and need no
  # certificates. offered: the connection is encrypted if both servers support it (release 0.1.0
  # doesn't). On one machine it stays unencrypted, because no one else can listen there. required:
  # an unencrypted connection is refused. One of offered, required, off. Default: offered.
  tls: offered

# Lock that determines which server may be active.
lock:
  # Place of the lock, on a third machine. share: a directory that both servers mount. witness: the
  # program `lockstep witness` (docs/setup/witness.md). One of share, witness. Default: share. Must
  # be the same on both servers.
  kind: share
  # Only for a share, which requires it: the lock file, which both servers can reach. Its directory
  # must exist before a server starts. The server creates the file and, next to it, a block file for
  # each server. A path. Default: empty. Must be the same on both servers.
  file: share/lock.lck
  # Only for a share: time after which the file server releases the lock of a server that has lost
  # power. Only `lockstep doctor` uses it, and only for SMB; with NFSv4, it measures the time
  # itself. With the settings in docs/setup/share.md ("SMB 3"), it is 12 s. 0: unknown. A time from
  # 0 to 1 d (without a unit: milliseconds). Default: 0. Must be the same on both servers.
  freeAfter: 0

# Machine that hosts the lock.
gateway:
  # Machine that hosts the lock. A server that has lost the other one checks whether it can reach
  # the gateway before it becomes active alone. A share requires it. With a witness, empty means the
  # host and port of the witness. Text. Default: empty.
  host: 127.0.0.1
  # TCP port of the gateway: 2049 for NFS, 445 for SMB. A refused connection counts as a response,
  # because it shows that the machine is reachable. A port from 1 to 65535. Default: 2049.
  port: 2049

# This server's own copy of all data.
store:
  # Directory for this server's store. Use a local disk, never the share. The server creates the
  # directory if it is missing. A path. Required.
  path: haprofile1/secondary/store

# Journal to which all data is written first.
journal:
  # Size of one journal file. While one is filling up, the next one is prepared in the background.
  # The journal is truncated by whole files; up to two of them are kept and reused. A size from 1
  # MiB to 1 GiB. Default: 64 MiB.
  segmentSize: 64 MiB
  # Size of the journal that is kept even though the state already contains it. A server that was
  # away then gets only what it missed, without a full synchronisation. When the disk is nearly
  # full, less is kept. A size from 0 to 1024 GiB. Default: 256 MiB.
  retain: 256 MiB

# Ports for clients. They are closed while this server is not active.
listeners:
  mqtt:
    # Listener for connections over TCP, without encryption. True or false. Default: true. Must be
    # the same on both servers.
    enabled: true
    # Address on which this server listens for MQTT clients. 0.0.0.0: all IPv4 addresses of this
    # machine; "::": all IPv4 and IPv6 addresses. This connection is not encrypted. Check
    # access.anonymous before you open it to other machines. Text. Default: 127.0.0.1.
    host: 127.0.0.1
    # Port on which this server listens for MQTT clients. It is open only while the server is
    # active. A port from 1 to 65535. Default: 1883.
    port: 1884
    # PROXY protocol header (version 1 or 2), with which a load balancer reports each client's
    # address. required: a connection without the header is closed. The server trusts the header, so
    # make sure that only the load balancer can reach this port. One of off, required. Default: off.
    # Must be the same on both servers.
    proxyProtocol: off
  mqtts:
    # Listener for connections over TLS. Section tls sets the certificates. True or false. Default:
    # false. Must be the same on both servers.
    enabled: false
    # Address on which this server listens for MQTT clients with TLS. 0.0.0.0: all IPv4 addresses of
    # this machine; "::": all IPv4 and IPv6 addresses. Text. Default: 127.0.0.1.
    host: 127.0.0.1
    # Port on which this server listens for MQTT clients with TLS. It is open only while the server
    # is active. A port from 1 to 65535. Default: 8883.
    port: 8884
    # PROXY protocol header (version 1 or 2), with which a load balancer reports each client's
    # address. required: a connection without the header is closed. The server trusts the header, so
    # make sure that only the load balancer can reach this port. One of off, required. Default: off.
    # Must be the same on both servers.
    proxyProtocol: off
  ws:
    # Listener for connections over WebSocket, without encryption. True or false. Default: false.
    # Must be the same on both servers.
    enabled: false
    # Address on which this server listens for WebSocket clients. 0.0.0.0: all IPv4 addresses of
    # this machine; "::": all IPv4 and IPv6 addresses. Text. Default: 127.0.0.1.
    host: 127.0.0.1
    # Port on which this server listens for WebSocket clients. It is open only while the server is
    # active. A port from 1 to 65535. Default: 8083.
    port: 8085
    # Path for WebSocket connections, as in ws://host:port/mqtt. With the default, any path is
    # accepted. Text. Default: /mqtt. Must be the same on both servers.
    path: /mqtt
    # PROXY protocol header (version 1 or 2), with which a load balancer reports each client's
    # address. required: a connection without the header is closed. The server trusts the header, so
    # make sure that only the load balancer can reach this port. One of off, required. Default: off.
    # Must be the same on both servers.
    proxyProtocol: off
  wss:
    # Listener for connections over secure WebSocket. Section tls sets the certificates. True or
    # false. Default: false. Must be the same on both servers.
    enabled: false
    # Address on which this server listens for secure WebSocket clients. 0.0.0.0: all IPv4 addresses
    # of this machine; "::": all IPv4 and IPv6 addresses. Text. Default: 127.0.0.1.
    host: 127.0.0.1
    # Port on which this server listens for secure WebSocket clients. It is open only while the
    # server is active. A port from 1 to 65535. Default: 8084.
    port: 8086
    # Path for WebSocket connections, as in ws://host:port/mqtt. With the default, any path is
    # accepted. Text. Default: /mqtt. Must be the same on both servers.
    path: /mqtt
    # PROXY protocol header (version 1 or 2), with which a load balancer reports each client's
    # address. required: a connection without the header is closed. The server trusts the header, so
    # make sure that only the load balancer can reach this port. One of off, required. Default: off.
    # Must be the same on both servers.
    proxyProtocol: off
  amqp:
    # Listener for AMQP 1.0 clients, such as JMS programs, over TCP, without encryption. Once it was
    # used, the pair can't go back to release 0.3.0. True or false. Default: false. Must be the same
    # on both servers.
    enabled: false
    # Address on which this server listens for these clients. 0.0.0.0: all IPv4 addresses of this
    # machine; "::": all IPv4 and IPv6 addresses. Text. Default: 127.0.0.1.
    host: 127.0.0.1
    # Port on which this server listens for these clients. It is open only while the server is
    # active. A port from 1 to 65535. Default: 5672.
    port: 5673
    # PROXY protocol header (version 1 or 2), with which a load balancer reports each client's
    # address. required: a connection without the header is closed. The server trusts the header, so
    # make sure that only the load balancer can reach this port. One of off, required. Default: off.
    # Must be the same on both servers.
    proxyProtocol: off
  amqps:
    # Listener for AMQP 1.0 clients, such as JMS programs, over TLS. Once it was used, the pair
    # can't go back to release 0.3.0. True or false. Default: false. Must be the same on both
    # servers.
    enabled: false
    # Address on which this server listens for these clients. 0.0.0.0: all IPv4 addresses of this
    # machine; "::": all IPv4 and IPv6 addresses. Text. Default: 127.0.0.1.
    host: 127.0.0.1
    # Port on which this server listens for these clients. It is open only while the server is
    # active. A port from 1 to 65535. Default: 5671.
    port: 5674
    # PROXY protocol header (version 1 or 2), with which a load balancer reports each client's
    # address. required: a connection without the header is closed. The server trusts the header, so
    # make sure that only the load balancer can reach this port. One of off, required. Default: off.
    # Must be the same on both servers.
    proxyProtocol: off
  amqpws:
    # Listener for AMQP 1.0 clients, such as JMS programs, over WebSocket, without encryption and
    # with any path. Once it was used, the pair can't go back to release 0.3.0. True or false.
    # Default: false. Must be the same on both servers.
    enabled: false
    # Address on which this server listens for these clients. 0.0.0.0: all IPv4 addresses of this
    # machine; "::": all IPv4 and IPv6 addresses. Text. Default: 127.0.0.1.
    host: 127.0.0.1
    # Port on which this server listens for these clients. It is open only while the server is
    # active. A port from 1 to 65535. Default: 5675.
    port: 5677
    # PROXY protocol header (version 1 or 2), with which a load balancer reports each client's
    # address. required: a connection without the header is closed. The server trusts the header, so
    # make sure that only the load balancer can reach this port. One of off, required. Default: off.
    # Must be the same on both servers.
    proxyProtocol: off
  amqpwss:
    # Listener for AMQP 1.0 clients, such as JMS programs, over secure WebSocket, with any path.
    # Once it was used, the pair can't go back to release 0.3.0. True or false. Default: false. Must
    # be the same on both servers.
    enabled: false
    # Address on which this server listens for these clients. 0.0.0.0: all IPv4 addresses of this
    # machine; "::": all IPv4 and IPv6 addresses. Text. Default: 127.0.0.1.
    host: 127.0.0.1
    # Port on which this server listens for these clients. It is open only while the server is
    # active. A port from 1 to 65535. Default: 5676.
    port: 5678
    # PROXY protocol header (version 1 or 2), with which a load balancer reports each client's
    # address. required: a connection without the header is closed. The server trusts the header, so
    # make sure that only the load balancer can reach this port. One of off, required. Default: off.
    # Must be the same on both servers.
    proxyProtocol: off
  # Additional listeners, for example one for the plant and one for the office. Give each a name,
  # with its settings below it. Up to 16 names of your choice (letters, digits, - and _), each with
  # its own settings. Default: empty. Must have the same names on both servers.
  more: {}

# Check that clients can reach a server.
clientNetwork:
  # Machine in the clients' network that always responds, for example their router. If the standby
  # can reach it and the active server can't, the pair switches over. The servers always monitor the
  # link of the network interface, so you need this only if the link state is not enough: behind a
  # bridge, in a container, or if a more distant switch can fail. Empty: none. Text. Default: empty.
  # Must be the same on both servers.
  host: ""
  # TCP port of that machine. A refused connection counts as a response. A port from 1 to 65535.
  # Default: 80.
  port: 80

# Certificates for the listeners with TLS. `lockstep reload` reloads the files.
tls:
  # Certificate of this server (PEM), followed by those of the authorities that signed it. Every
  # listener with TLS requires it. Empty: none. A path. Default: empty.
  certificateFile: ""
  # Private key of the certificate (PEM). Make sure that only the server's user can read it. Empty:
  # none. A path. Default: empty.
  keyFile: ""
  # Passphrase of the private keys, if they have one. A secret text. Default: empty.
  keyPassphrase: ""
  # Directory of additional certificates for other host names: <host>.crt and <host>.key.
  # *.example.org.crt applies to every host directly below example.org. Clients that request any
  # other name get certificateFile. Empty: none. A path. Default: empty.
  sniDirectory: ""
  # Client certificates. none: they are not requested. optional: clients may connect without one,
  # but an invalid one is refused. required: clients without one are refused. One of none, optional,
  # required. Default: none. Must be the same on both servers.
  clientCertificates: none
  # Certificates of the authorities that may sign client certificates (PEM). Empty: none. A path.
  # Default: empty.
  clientCaFile: ""
  # Minimum TLS version for clients. One of TLSv1.2, TLSv1.3. Default: TLSv1.2. Must be the same on
  # both servers.
  minVersion: TLSv1.2

# Limits for MQTT clients.
mqtt:
  # Maximum number of open connections, across all listeners and including those that have not sent
  # CONNECT. Further connections are reset immediately, before TLS. The operating system must allow
  # a few hundred more open files than this (ulimit -n); otherwise the server accepts fewer clients.
  # A number from 1 to 1000000. Default: 20000. Must be the same on both servers.
  connectionsMax: 20000
  # Maximum number of new connections per second from one address. Behind a load balancer with PROXY
  # protocol, this is the client's address. Further connections are reset immediately, before TLS.
  # Raise it if many clients share an address and reconnect at the same time. 0: no limit. A number
  # from 0 to 1000000. Default: 500. Must be the same on both servers.
  connectionRateMax: 500
  # Time after a server becomes active during which mqtt.connectionRateMax does not apply. After a
  # failover, all clients reconnect at the same time, and many may share an address. A time from 0
  # to 10 min (without a unit: milliseconds). Default: 10000. Must be the same on both servers.
  connectionRushTime: 10000
  # Maximum size of a packet from a client, including topic and payload. A client that announces a
  # larger packet is disconnected before the server allocates memory for it. A size from 64 to 32
  # MiB. Default: 1 MiB. Must be the same on both servers.
  packetSizeMax: 1 MiB
  # Maximum length of a topic name, a topic filter or the name of a shared subscription, in bytes of
  # UTF-8. Longer ones are refused in subscriptions and in MQTT 5 messages with QoS 1 or 2. In all
  # other cases, the client is disconnected. A size from 64 to 65535. Default: 4 KiB. Must be the
  # same on both servers.
  topicSizeMax: 4 KiB
  # Maximum number of levels in a topic name or filter: the number of slashes plus one. Above it,
  # the same happens as when mqtt.topicSizeMax is exceeded. A number from 1 to 65536. Default: 128.
  # Must be the same on both servers.
  topicLevelsMax: 128
  # Maximum number of subscriptions per client. SUBACK reports an error for further ones. Whenever a
  # subscription of a durable session changes, all subscriptions of that session are stored again. A
  # number from 1 to 1000000. Default: 5000. Must be the same on both servers.
  subscriptionsMax: 5000
  # Maximum number of retained messages. At the limit, a message for a new topic is refused: its
  # publisher gets a quota error (MQTT 5) or is disconnected (MQTT 3.1.1), so that it keeps the
  # message. With QoS 0, the message is delivered but not retained. Messages that are being stored
  # at that moment may exceed the limit. A number from 0 to 100000000. Default: 1000000. Must be the
  # same on both servers.
  retainedMessagesMax: 1000000
  # Maximum total size of retained messages, including topics, payloads and properties. At the
  # limit, messages are refused as with retainedMessagesMax. A size from 0 to 1024 GiB. Default: 1
  # GiB. Must be the same on both servers.
  retainedSizeMax: 1 GiB
  # Maximum number of retained messages from one client ID. At the limit, messages are refused as
  # with retainedMessagesMax. A number from 0 to 100000000. Default: 100000. Must be the same on
  # both servers.
  retainedPerClientMax: 100000
  # Support for new retained messages. With false, MQTT 5 clients are informed of this, and a client
  # that sends a retained message is disconnected. Existing retained messages are kept. True or
  # false. Default: true. Must be the same on both servers.
  retainAvailable: true
  # Maximum QoS for publishing. MQTT 5 clients are informed of it. A client that uses a higher QoS
  # is disconnected. A number from 0 to 2. Default: 2. Must be the same on both servers.
  qosMax: 2
  # Requirement for clients to send a client ID. With true, a client without one is refused. With
  # false, the server assigns one. True or false. Default: false. Must be the same on both servers.
  clientIdRequired: false
  # Maximum number of queued messages per client. When the queue is full, the oldest message is
  # dropped and a warning is logged. QoS 2 messages that may already be in flight are never dropped.
  # A number from 1 to 100000000. Default: 1000000. Must be the same on both servers.
  queueMessagesMax: 1000000
  # Maximum size of the messages queued for one client: payloads and properties. A size from 1 MiB
  # to 1024 GiB. Default: 1 GiB. Must be the same on both servers.
  queueSizeMax: 1 GiB
  # Maximum size of the messages queued in memory for all clients without durable sessions,
  # including shared subscriptions that only such clients have. At the limit, the longest of these
  # queues drops its oldest messages and a warning is logged. Messages for durable sessions are
  # queued on disk. A size from 16 MiB to 1024 GiB. Default: 256 MiB.
  localQueuesSizeMax: 256 MiB
  # Handling of a new message when the queue of a client with a durable session is full. dropOldest:
  # the oldest messages in the queue are dropped. refuse: the new message is delivered to no one,
  # and its publisher gets a quota error (MQTT 5) or is disconnected (MQTT 3.1.1), so that it keeps
  # the message. A will message has no publisher that could keep it, so it is delivered to every
  # client whose queue has space. One of dropOldest, refuse. Default: dropOldest. Must be the same
  # on both servers.
  queueWhenFull: dropOldest
  # Maximum number of unacknowledged QoS 1 and 2 messages to one client. A number from 1 to 65535.
  # Default: 100.
  inFlightMax: 100
  # Maximum number of unacknowledged QoS 1 and 2 messages from one MQTT 5 client. The client is
  # informed of this limit and is disconnected if it exceeds it. A number from 1 to 65535. Default:
  # 65535.
  receiveMax: 65535
  # Maximum number of topic aliases per connection in each direction (MQTT 5). Each alias uses as
  # much memory as its topic. A number from 0 to 65535. Default: 32.
  topicAliasMax: 32
  # Maximum time for which a session is kept after its client has disconnected, even if the client
  # requests more. MQTT 5 clients are informed of it. The highest value, which is the default, means
  # no limit. That is what durable sessions of MQTT 3.1.1 request. A time such as 30 d, from 0 to
  # about 136 years (without a unit: seconds). Default: 4294967295. Must be the same on both
  # servers.
  sessionExpiryMax: 4294967295
  # Maximum lifetime of a message, retained or not, even if its publisher requests more. 0: the
  # publisher decides; MQTT 3.1.1 messages never expire. A time such as 30 d, from 0 to about 136
  # years (without a unit: seconds). Default: 0. Must be the same on both servers.
  messageExpiryMax: 0
  # Maximum keep-alive. An MQTT 5 client that requests a longer one, or none, is told to use this
  # value. A client that sends nothing for one and a half times its keep-alive is disconnected. 0:
  # the client decides. A time from 0 to 65535 s (without a unit: seconds). Default: 0.
  keepAliveMax: 0
  # Time after which a client is disconnected if its backlog is full (mqtt.backlogSizeMax) and it
  # reads nothing. A time from 1 s to 1 h (without a unit: milliseconds). Default: 60000.
  stallTimeout: 60000
  # Timeout for the CONNECT packet after a client opens its connection. A time from 100 ms to 10 min
  # (without a unit: milliseconds). Default: 10000.
  connectTimeout: 10000
  # Maximum size of the backlog: bytes not yet sent to one client. At this limit, the server stops
  # sending to the client and reading from it until it catches up. A size from 64 KiB to 256 MiB.
  # Default: 1 MiB.
  backlogSizeMax: 1 MiB
  # Interval between updates of the $SYS/ topics. Only values that have changed are sent. 0: no
  # $SYS/ topics. A time from 0 to 1 h (without a unit: milliseconds). Default: 10000.
  sysInterval: 10000
  # Maximum size of all data that is waiting to be stored on both disks. At this limit, the server
  # slows down publishers. A size from 64 KiB to 1 GiB. Default: 16 MiB.
  pendingSizeMax: 16 MiB

# Addresses, logins and limits for AMQP 1.0 clients, such as JMS programs. listeners.amqp opens
# their port.
amqp:
  # Meaning of an address without queue:// or topic://, if the client does not say which it wants.
  # JMS programs always do. One of queue, topic. Default: queue. Must be the same on both servers.
  plainAddress: queue
  # Style of the topic names of AMQP clients. mqtt: plant/+/temp and plant/#, as in IBM MQ.
  # activemq: plant.*.temp and plant.>. fiorano: plant.#.temp and plant.*. With the last two, the
  # topic plant.7.temp is plant/7/temp for MQTT clients and in rules. One of mqtt, activemq,
  # fiorano. Default: mqtt. Must be the same on both servers.
  topicNames: mqtt
  # Mechanisms for logins with a password. With all, Qpid JMS chooses SCRAM-SHA-256, which takes
  # only ASCII and costs the client up to half a second for each connection. It is offered only
  # while every user can use it, so not with passwords from Mosquitto. One of all, PLAIN,
  # SCRAM-SHA-256. Default: all. Must be the same on both servers.
  saslMechanisms: all
  # The mechanism PLAIN on listeners without TLS. It sends the password unencrypted. One of allow,
  # deny. Default: allow. Must be the same on both servers.
  plainWithoutTls: allow
  # Idle time-out that clients are told. A client that sends nothing for twice as long is
  # disconnected, which frees its client ID. A time from 500 ms to 1 h (without a unit:
  # milliseconds). Default: 10000.
  idleTimeout: 10000
  # Maximum number of messages that one producer can send before they are stored. A number from 1 to
  # 10000. Default: 500. Must be the same on both servers.
  credit: 500
  # Maximum size of a frame. Clients split larger messages. A size from 512 to 16 MiB. Default: 1
  # MiB.
  frameSizeMax: 1 MiB
  # Maximum size of a message, with all its headers and properties. A size from 1 KiB to 32 MiB.
  # Default: 16 MiB. Must be the same on both servers.
  messageSizeMax: 16 MiB
  # Maximum number of sessions on one connection. A number from 1 to 65536. Default: 1024.
  sessionsMax: 1024
  # Maximum number of links, which are producers and consumers, in one session. A number from 1 to
  # 65536. Default: 1024.
  linksMax: 1024
  # Maximum number of sends and acknowledgements in one transaction. A number from 1 to 100000.
  # Default: 10000. Must be the same on both servers.
  transactionMessagesMax: 10000
  # Maximum size of the messages in the open transactions of one connection. A size from 1 KiB to 32
  # MiB. Default: 32 MiB. Must be the same on both servers.
  transactionSizeMax: 32 MiB
  # Time after its last send or acknowledgement at which an open transaction is rolled back. An
  # empty one stays open. A time from 1 s to 1 d (without a unit: milliseconds). Default: 300000.
  # Must be the same on both servers.
  transactionTimeout: 300000
  # Maximum size of all open transactions and partly received messages, for all connections
  # together. A size from 1 MiB to 1024 GiB. Default: 256 MiB.
  unfinishedSizeMax: 256 MiB

# Access for clients. Users and rules are not set here: use `lockstep user` and `lockstep rule`
# while the servers are running.
access:
  # Access for clients without a user name. allow: anyone who can reach the port can connect, with
  # the permissions that the rules give to everyone, or with all permissions if there are no rules.
  # Use it only on loopback and trusted networks. Set deny once you have added users (`lockstep user
  # add`). One of allow, deny. Default: allow. Must be the same on both servers.
  anonymous: allow
  # Name for anonymous clients in rules. With guest, `lockstep rule add allow guest subscribe
  # news/#` applies only to them. Rules for * apply to them too. Choose a name that is not a user.
  # Empty: only rules for * apply to them. Text. Default: empty. Must be the same on both servers.
  anonymousName: ""
  # Login without a password for users that have none (`lockstep user add --no-password`). With
  # allow, anyone who can reach the port and knows the name can log in as that user. This tells
  # devices apart on a trusted network, but it does not keep anyone out. One of allow, deny.
  # Default: deny. Must be the same on both servers.
  passwordless: deny
  # Use of the name in a client certificate as the user name. ignore: it is not used. known: it is
  # used, and a certificate whose name is not a user is refused; add the user with `lockstep user
  # add --no-password`. any: it is used, and every name is accepted, so the authority that signs the
  # certificates decides who is a user. One of ignore, known, any. Default: ignore. Must be the same
  # on both servers.
  certificateNames: ignore

# Port for operators' commands.
admin:
  # Address for commands such as `lockstep status`, `switchover` and `stop`. To run them from the
  # other machine, use this server's address in the private network. Text. Default: 127.0.0.1.
  host: 127.0.0.1
  # Port for commands. A port from 1 to 65535. Default: 8301.
  port: 8302
  # Encryption of commands and requests. The port accepts both HTTPS and HTTP. offered: over HTTP,
  # everything is accepted except passwords and operators' tokens. required: over HTTP, the server
  # responds only to /health and /openapi.json and, on an enterprise server, to peer servers that
  # request their configuration. One of offered, required. Default: offered.
  tls: offered

# Web console: a page that shows both servers.
web:
  # Address of the web console. To open it from other machines, use this server's address for
  # clients. Operators then sign in over HTTPS. Text. Default: 127.0.0.1.
  host: 127.0.0.1
  # Port of the web console. 0: no web console. A port from 0 to 65535. Default: 8380.
  port: 8382
  # Address at which browsers reach the web console over HTTPS: host:port, or a URL such as
  # https://example.org/broker. You need it only if it differs from web.host and web.port, for
  # example behind a reverse proxy or in a container with published ports. Text. Default: empty.
  address: ""
  # Reverse proxies that end TLS in front of the web console. They may connect without TLS, and must
  # add each browser's address to X-Forwarded-For. A proxy on this machine works without being
  # listed. An IP address or a network, or a list of them. Default: empty.
  proxies: []

# The log and its file.
log:
  # Minimum level of the lines that are shown. One of error, warn, info, debug. Default: info.
  level: info
  # Format of the lines. text: readable lines. json: one JSON object per line. One of text, json.
  # Default: text.
  format: text
  # File that also receives every log line. Empty: none. A path. Default: empty.
  file: haprofile1/secondary/log/lockstep.log
  # Size at which the server starts a new log file. A size from 64 KiB to 1 GiB. Default: 16 MiB.
  fileSizeMax: 16 MiB
  # Maximum number of log files, including the current one. A number from 1 to 100. Default: 5.
  filesMax: 5

# Times on which the pair bases its decisions.
timing:
  # Interval between heartbeats to the other server. Each heartbeat responds to the last one
  # received. A time from 20 ms to 1 min (without a unit: milliseconds). Default: 500. Must be the
  # same on both servers.
  pingInterval: 500
  # Time without a heartbeat from the other server, or without a response to this server's
  # heartbeats, after which the other server is considered DEAD. A frozen active server is replaced
  # after this time. A time from 100 ms to 10 min (without a unit: milliseconds). Default: 3000.
  # Must be the same on both servers.
  peerTimeout: 3000
  # Timeout for the standby to store an entry. After that, the active server considers the standby
  # lost, even if its heartbeats continue: its disk may be hanging. A time from 100 ms to 10 min
  # (without a unit: milliseconds). Default: 5000. Must be the same on both servers.
  ackTimeout: 5000
  # Timeout for the server's own fdatasync. After that, the server stops accepting clients and
  # releases the lock. A time from 100 ms to 10 min (without a unit: milliseconds). Default: 10000.
  # Must be the same on both servers.
  diskTimeout: 10000
  # Interval at which an active server without the lock tries to acquire it again, and at which the
  # lock keeper checks that it still holds the lock. It must be a multiple of pingInterval/2. A time
  # from 10 ms to 10 min (without a unit: milliseconds). Default: 1000. Must be the same on both
  # servers.
  activeLockReacquisitionInterval: 1000
  # Interval at which the standby tries to acquire the lock while the backchannel is down and the
  # active server may still hold it. It must be more than twice activeLockReacquisitionInterval;
  # otherwise the server does not start. A time from 21 ms to 30 min (without a unit: milliseconds).
  # Default: 2500. Must be the same on both servers.
  passiveLockAcquisitionInterval: 2500
  # Time for which a newly started server looks for the other server before it tries to become
  # active alone. A time from 0 to 1 h (without a unit: milliseconds). Default: 5000. Must be the
  # same on both servers.
  startupWait: 5000
  # Timeout for a server to become active when it is its turn. After that, it is the other server's
  # turn. A time from 100 ms to 10 min (without a unit: milliseconds). Default: 3000. Must be the
  # same on both servers.
  claimTimeout: 3000
  # Timeout for an active server that has lost the other one to remove it from the record. Until
  # then, it sends no acknowledgements. After this time, it stops accepting clients. A time from 100
  # ms to 10 min (without a unit: milliseconds). Default: 10000. Must be the same on both servers.
  shrinkTimeout: 10000
  # Timeout for the other server to become active during a switchover. After that, the pair decides
  # again which server becomes active. A time from 100 ms to 10 min (without a unit: milliseconds).
  # Default: 5000. Must be the same on both servers.
  handoverTimeout: 5000
  # Timeout for a response from the lock keeper. After that, the server considers the lock lost. The
  # keeper also holds the lock for this long for a server that sends no heartbeats. A time from 100
  # ms to 10 min (without a unit: milliseconds). Default: 2000. Must be the same on both servers.
  keeperTimeout: 2000
  # Timeout for all probes of the gateway together. A time from 20 ms to 1 min (without a unit:
  # milliseconds). Default: 1000. Must be the same on both servers.
  gatewayTimeout: 1000
  # Number of times the server probes the gateway within gatewayTimeout. One response is enough. A
  # number from 1 to 20. Default: 3. Must be the same on both servers.
  gatewayProbes: 3
  # Time for which services keep running on a server that can reach neither the other server nor the
  # share or witness, for example because it is frozen. The other server starts them 2 s later. 0:
  # calculated from the other times. A time from 0 to 1 h (without a unit: milliseconds). Default:
  # 0. Must be the same on both servers.
  serviceLease: 0

# Programs that run on only one server, usually the active one. They start in this order.
# docs/features/services.md has examples. Up to 64 names of your choice (letters, digits, - and _),
# each with its own settings. Default: empty. Must be the same on both servers.
services: {}

# Addresses that only the active server has, so that clients need to know only one.
# docs/features/floating-addresses.md has an example. Up to 16 names of your choice (letters,
# digits, - and _), each with its own settings. Default: empty.
addresses: {}

# Record of which server runs each service with `run: one`.
registry:
  # Place where the servers record which of them runs each service with `run: one`. pair: the state
  # of the pair, for its two servers. postgres, mariadb (also for MySQL): a database, for any number
  # of servers. One of pair, postgres, mariadb. Default: pair. Must be the same on both servers.
  kind: pair
  # Address of the database, for example postgres://lockstep@db.example.org/site or
  # mariadb://lockstep@db.example.org/site. For a member with kind pair: the admin ports of both
  # servers, for example 10.0.0.1:8301, 10.0.0.2:8301. A secret text. Default: empty.
  url: ""
  # File with the database password, readable only by this server's user. For a member with kind
  # pair: a file with a token from `lockstep operator token`, or with pair.secret. A path. Default:
  # empty.
  passwordFile: ""
  # Certificate of the authority that signed the database's certificate or, for a member with a
  # token, the pair's: ca.crt from `lockstep init`. Empty: the authorities that this system trusts.
  # A path. Default: empty.
  caFile: ""
  # Name of this server in the registry. Empty: the names of the pair and the server, for example
  # plant-a/primary; for a member, the name of its machine. Text. Default: empty.
  name: ""
  # Interval at which a server renews its services in the registry. A time from 100 ms to 1 min
  # (without a unit: milliseconds). Default: 3000. Must be the same on both servers.
  heartbeat: 3000
  # Time for which a server keeps a service that it can't renew. Another server takes the service
  # over 2 s later. A time from 500 ms to 1 h (without a unit: milliseconds). Default: 15000. Must
  # be the same on both servers.
  lease: 15000

# Mail server for the e-mails of triggers.
mail:
  # Mail server for the e-mails of triggers. Empty: no e-mails. Text. Default: empty.
  host: ""
  # Port of the mail server: 587, 25, or 465 if the connection uses TLS from the start. A port from
  # 1 to 65535. Default: 587.
  port: 587
  # Encryption of the connection to the mail server. required: always TLS. offered: TLS if the mail
  # server offers it. none: no TLS. With required and offered, the mail server's certificate must be
  # valid. One of required, offered, none. Default: required.
  tls: required
  # User name for the mail server. Empty: no login. Text. Default: empty.
  user: ""
  # File with the password for the mail server, readable only by this server's user. A path.
  # Default: empty.
  passwordFile: ""
  # Certificates of additional authorities that may sign the mail server's certificate (PEM). The
  # authorities that this system trusts are always accepted. A path. Default: empty.
  caFile: ""
  # Sender of the e-mails, for example lockstep@example.org. Text. Default: empty.
  from: ""
  # Maximum number of e-mails per hour. The last one says that no more will follow. A number from 1
  # to 1000. Default: 30.
  perHourMax: 30

# Alerts for operators, by e-mail, program, HTTP or MQTT message. docs/operate/alerts.md has
# examples. Up to 100 names of your choice (letters, digits, - and _), each with its own settings.
# Default: empty. Must be the same on both servers.
triggers: {}

# Queues. Each message in a queue goes to one of the clients that subscribe to `$queue/<name>`, and
# waits on both servers until a client has acknowledged it. docs/QUEUES.md has examples. Up to 1000
# names of your choice (any text without + and #), each with its own settings. Default: empty. Must
# be the same on both servers.
queues: {}

# Queues that AMQP clients create: on first use, for durable subscriptions, and temporary ones.
autoQueues:
  # Creates a queue when an AMQP client first uses it, if the rules allow that use. MQTT clients
  # create no queues. True or false. Default: true. Must be the same on both servers.
  enabled: true
  # Maximum number of queues that were created on first use. A number from 0 to 100000. Default:
  # 1000. Must be the same on both servers.
  countMax: 1000
  # Time after which such a queue is deleted if it is empty and unused. 0: never. A time such as 30
  # d, from 0 to about 10 years (without a unit: seconds). Default: 604800. Must be the same on both
  # servers.
  deleteAfter: 604800
  # Maximum number of durable subscriptions of AMQP clients. A number from 0 to 100000. Default:
  # 10000. Must be the same on both servers.
  subscriptionsMax: 10000
  # Maximum number of temporary queues and topics. A number from 0 to 100000. Default: 10000. Must
  # be the same on both servers.
  temporaryMax: 10000
  # Limits of the queues that are created on first use, by a pattern for their names in which *
  # stands for any text, for example `orders.*`. The longest pattern that matches applies. Up to 100
  # names of your choice (any text without + and #), each with its own settings. Default: empty.
  # Must be the same on both servers.
  limits: {}

# Forwards of messages to other MQTT brokers, PostgreSQL or HTTP services. Messages wait on both
# servers while the other system is not available. docs/features/forwards.md has examples. Up to 32
# names of your choice (letters, digits, - and _), each with its own settings. Default: empty. Must
# be the same on both servers, except for the paths of files.
forwards: {}

# Directories that are kept in sync on both servers, for example scripts and configuration.
# docs/features/repositories.md shows how. Up to 32 names of your choice (letters, digits, - and _),
# each with its own settings. Default: empty.
repositories: {}

# Addresses of the two servers, for files that are identical except for these addresses. A
# repository lists the ones it needs in `swap`. Up to 32 names of your choice (letters, digits, -
# and _), each with its own settings. Default: empty. Must be the same on both servers.
swaps: {}

# Synchronisation of repositories.
synchronisation:
  # Time for which a file must stay unchanged before it is copied to the other server. A time from
  # 100 ms to 1 min (without a unit: milliseconds). Default: 1000.
  settleTime: 1000
  # Interval between full scans of each directory. They find changes that the operating system did
  # not report. A time from 1 s to 1 d (without a unit: milliseconds). Default: 600000.
  scanInterval: 600000
  # Time for which replaced and removed files are kept. `lockstep repository aside` lists them. A
  # time from 0 to 365 d (without a unit: milliseconds). Default: 604800000.
  asideTime: 604800000
  # Maximum size of these files per directory. Files that someone changed on the standby are always
  # kept for asideTime. A size from 0 to 1024 GiB. Default: 1 GiB.
  asideSizeMax: 1 GiB
