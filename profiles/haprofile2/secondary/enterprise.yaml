# As shipped, both servers run on one machine. To change that, see docs/setup/share.md.
# Other keys have defaults: `lockstep profiles show` prints and explains all. Relative paths start
# at LOCKSTEP_HOME (default: run/). Names such as LockFile in the comments are those of Fiorano.
server: secondary
kind: enterprise
pair: # the same on both servers
  name: haprofile2-enterprise
  secret: shipped-with-lockstep-change-me # public: replace it for two machines
enterprise:
  secret: shipped-with-lockstep-change-me # the same on all of its peer servers

peer: # the other server
  # BackupHAIPAddress, BackupHAPort: its backchannel.
  host: 127.0.0.1
  port: 7313
  # BackupServerIp, BackUpServerPort: where clients fail over to. An empty host means peer.host.
  clientHost: 127.0.0.1
  clientPort: 2893
  clientMqttsPort: 9893
  clientWsPort: 9093
  clientWssPort: 9094
  # BackupRMIServerPort: its admin.port.
  adminPort: 8313
  webPort: 8393
backchannel: # where this server listens for the other one
  host: 127.0.0.1
  # Port (of the HA manager)
  port: 7314

lock:
  # LockFile: on an NFSv4 or SMB share that both servers mount. Or see docs/setup/witness.md.
  file: share/haprofile2/enterprise.lck
gateway:
  # GatewayServerIPAddress, GatewayServerPort: the machine with the share. NFS: 2049, SMB: 445.
  host: 127.0.0.1
  port: 2049
store:
  path: haprofile2/secondary/enterprise/store # on a local disk, never on the share
log:
  level: info
  file: haprofile2/secondary/enterprise/log/lockstep.log

# Ports for clients, open while this server is active. The host 0.0.0.0 means all addresses.
listeners:
  mqtt: { enabled: true, host: 127.0.0.1, port: 2894 }
  mqtts: { enabled: false, host: 127.0.0.1, port: 9894 }
  ws: { enabled: false, host: 127.0.0.1, port: 9095 }
  wss: { enabled: false, host: 127.0.0.1, port: 9096 }
  amqp: { enabled: false, host: 127.0.0.1, port: 6773 }
  amqps: { enabled: false, host: 127.0.0.1, port: 6774 }
  amqpws: { enabled: false, host: 127.0.0.1, port: 6777 }
  amqpwss: { enabled: false, host: 127.0.0.1, port: 6778 }
  openwire: { enabled: false, host: 127.0.0.1, port: 62726 }
  openwires: { enabled: false, host: 127.0.0.1, port: 62727 }
  stomp: { enabled: false, host: 127.0.0.1, port: 62723 }
  stomps: { enabled: false, host: 127.0.0.1, port: 62722 }
  stompws: { enabled: false, host: 127.0.0.1, port: 62724 }
  stompwss: { enabled: false, host: 127.0.0.1, port: 62725 }
access:
  #anonymous: deny # a listener on the network needs this line; see `lockstep user add`
  passwordless: deny
admin: # for commands, also those from the other machine
  host: 127.0.0.1
  # RMIServerPort
  port: 8314
web: # the web console
  host: 127.0.0.1
  port: 8394

timing: # the same on both servers
  # PingInterval: between heartbeats.
  pingInterval: 500 ms
  # ActiveLockReAcquistionInterval: a multiple of pingInterval/2.
  activeLockReacquisitionInterval: 1 s
  # PassiveLockAcquistionInterval: more than twice the one above.
  passiveLockAcquisitionInterval: 2.5 s

repositories:
  # FPSRepositoryPath
  peers: { path: haprofile2/secondary/enterprise/peers }
  # AppRepositoryPath, ApplicationSyncType; ComponentRepositoryPath, ComponentSyncType.
  #applications: { path: haprofile2/secondary/enterprise/applications, sync: full }
  #components: { path: haprofile2/secondary/enterprise/components, sync: partial }

# A queue (docs/QUEUES.md). Remove the # from the next two lines, and run `lockstep apply`.
#queues:
#  orders: { sizeMax: 5 GiB, failuresMax: 5 }
