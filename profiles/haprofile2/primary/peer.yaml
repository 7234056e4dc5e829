# As shipped, both servers run on one machine. To change that, see docs/setup/share.md.
# Other keys have defaults: `lockstep profiles show` prints and explains all. Relative paths start
# at LOCKSTEP_HOME (default: run/). Names such as LockFile in the comments are those of Fiorano.
server: primary
pair: # the same on both servers
  name: haprofile2
  secret: shipped-with-lockstep-change-me # public: replace it for two machines
# PrimaryURL, BackupURL: to load settings from enterprise servers (docs/setup/several-pairs.md).
#enterprise:
#  primaryUrl: http://127.0.0.1:8313
#  backupUrls: [http://127.0.0.1:8314]
#  secret: shipped-with-lockstep-change-me

peer: # the other server
  # BackupHAIPAddress, BackupHAPort: its backchannel.
  host: 127.0.0.1
  port: 7312
  # BackupServerIp, BackUpServerPort: where clients fail over to. An empty host means peer.host.
  clientHost: ""
  clientPort: 2884
  clientMqttsPort: 9884
  clientWsPort: 9085
  clientWssPort: 9086
  # BackupRMIServerPort: its admin.port.
  adminPort: 8312
  webPort: 8392
backchannel: # where this server listens for the other one
  host: 127.0.0.1
  # Port (of the HA manager)
  port: 7311
lock:
  # LockFile: on an NFSv4 or SMB share that both servers mount. Or see docs/setup/witness.md.
  file: share/haprofile2/lock.lck
gateway:
  # GatewayServerIPAddress, GatewayServerPort: the machine with the share. NFS: 2049, SMB: 445.
  host: 127.0.0.1
  port: 2049
store:
  path: haprofile2/primary/store # on a local disk, never on the share
log:
  level: info
  file: haprofile2/primary/log/lockstep.log

# Ports for clients, open while this server is active. The host 0.0.0.0 means all addresses.
listeners:
  mqtt: { enabled: true, host: 127.0.0.1, port: 2883 }
  mqtts: { enabled: false, host: 127.0.0.1, port: 9883 }
  ws: { enabled: false, host: 127.0.0.1, port: 9083 }
  wss: { enabled: false, host: 127.0.0.1, port: 9084 }
  amqp: { enabled: true, host: 127.0.0.1, port: 6672 }
  amqps: { enabled: false, host: 127.0.0.1, port: 6671 }
  amqpws: { enabled: false, host: 127.0.0.1, port: 6675 }
  amqpwss: { enabled: false, host: 127.0.0.1, port: 6676 }
  openwire: { enabled: true, host: 127.0.0.1, port: 62616 }
  openwires: { enabled: false, host: 127.0.0.1, port: 62617 }
  stomp: { enabled: true, host: 127.0.0.1, port: 62613 }
  stomps: { enabled: false, host: 127.0.0.1, port: 62612 }
  stompws: { enabled: false, host: 127.0.0.1, port: 62614 }
  stompwss: { enabled: false, host: 127.0.0.1, port: 62615 }
access:
  #anonymous: deny # a listener on the network needs this line; see `lockstep user add`
  passwordless: deny
admin: # for commands, also those from the other machine
  host: 127.0.0.1
  # RMIServerPort
  port: 8311
web: # the web console
  host: 127.0.0.1
  port: 8391

timing: # the same on both servers
  # PingInterval: between heartbeats.
  pingInterval: 500 ms
  # ActiveLockReAcquistionInterval: a multiple of pingInterval/2.
  activeLockReacquisitionInterval: 1 s
  # PassiveLockAcquistionInterval: more than twice the one above.
  passiveLockAcquisitionInterval: 2.5 s

# AppRepositoryPath, ApplicationSyncType; ComponentRepositoryPath, ComponentSyncType.
#repositories:
#  applications: { path: haprofile2/primary/applications, sync: full }
#  components: { path: haprofile2/primary/components, sync: partial }
# A queue (docs/QUEUES.md). Remove the # from the next two lines, and run `lockstep apply`.
#queues:
#  orders: { sizeMax: 5 GiB, failuresMax: 5 }
