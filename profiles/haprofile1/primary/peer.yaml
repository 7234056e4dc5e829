# As shipped, both servers run on one machine. To change that, see docs/setup/share.md.
# Other keys have defaults: `lockstep profiles show` prints and explains all. Relative paths start
# at LOCKSTEP_HOME (default: run/). Names such as LockFile in the comments are those of Fiorano.
server: primary
pair: # the same on both servers
  name: haprofile1
  secret: shipped-with-lockstep-change-me # public: replace it for two machines
# PrimaryURL, BackupURL: to load settings from enterprise servers (docs/setup/several-pairs.md).
#enterprise:
#  primaryUrl: http://127.0.0.1:8303
#  backupUrls: [http://127.0.0.1:8304]
#  secret: shipped-with-lockstep-change-me

peer: # the other server
  # BackupHAIPAddress, BackupHAPort: its backchannel.
  host: 127.0.0.1
  port: 7302
  # BackupServerIp, BackUpServerPort: where clients fail over to. An empty host means peer.host.
  clientHost: ""
  clientPort: 1884
  clientMqttsPort: 8884
  clientWsPort: 8085
  clientWssPort: 8086
  # BackupRMIServerPort: its admin.port.
  adminPort: 8302
  webPort: 8382
backchannel: # where this server listens for the other one
  host: 127.0.0.1
  # Port (of the HA manager)
  port: 7301
lock:
  # LockFile: on an NFSv4 or SMB share that both servers mount. Or see docs/setup/witness.md.
  file: share/lock.lck
gateway:
  # GatewayServerIPAddress, GatewayServerPort: the machine with the share. NFS: 2049, SMB: 445.
  host: 127.0.0.1
  port: 2049
store:
  path: haprofile1/primary/store # on a local disk, never on the share
log:
  level: info
  file: haprofile1/primary/log/lockstep.log

# Ports for clients, open while this server is active. The host 0.0.0.0 means all addresses.
listeners:
  mqtt: { enabled: true, host: 127.0.0.1, port: 1883 }
  mqtts: { enabled: false, host: 127.0.0.1, port: 8883 }
  ws: { enabled: false, host: 127.0.0.1, port: 8083 }
  wss: { enabled: false, host: 127.0.0.1, port: 8084 }
  amqp: { enabled: true, host: 127.0.0.1, port: 5672 }
  amqps: { enabled: false, host: 127.0.0.1, port: 5671 }
  amqpws: { enabled: false, host: 127.0.0.1, port: 5675 }
  amqpwss: { enabled: false, host: 127.0.0.1, port: 5676 }
  openwire: { enabled: true, host: 127.0.0.1, port: 61616 }
  openwires: { enabled: false, host: 127.0.0.1, port: 61617 }
  stomp: { enabled: true, host: 127.0.0.1, port: 61613 }
  stomps: { enabled: false, host: 127.0.0.1, port: 61612 }
  stompws: { enabled: false, host: 127.0.0.1, port: 61614 }
  stompwss: { enabled: false, host: 127.0.0.1, port: 61615 }
access:
  #anonymous: deny # a listener on the network needs this line; see `lockstep user add`
  passwordless: deny
admin: # for commands, also those from the other machine
  host: 127.0.0.1
  # RMIServerPort
  port: 8301
web: # the web console
  host: 127.0.0.1
  port: 8381

timing: # the same on both servers
  # PingInterval: between heartbeats.
  pingInterval: 500 ms
  # ActiveLockReAcquistionInterval: a multiple of pingInterval/2.
  activeLockReacquisitionInterval: 1 s
  # PassiveLockAcquistionInterval: more than twice the one above.
  passiveLockAcquisitionInterval: 2.5 s

# AppRepositoryPath, ApplicationSyncType; ComponentRepositoryPath, ComponentSyncType.
#repositories:
#  applications: { path: haprofile1/primary/applications, sync: full }
#  components: { path: haprofile1/primary/components, sync: partial }
# A queue (docs/QUEUES.md). Remove the # from the next two lines, and run `lockstep apply`.
#queues:
#  orders: { sizeMax: 5 GiB, failuresMax: 5 }
