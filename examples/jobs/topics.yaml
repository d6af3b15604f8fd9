jobs:
  channels:
    workers:
      retry-delay: 1s
      max-retry-delay: 10m
      max-attempts: 3
      msg-timeout: 2h
      max-msg-timeout: 2h
      max-in-flight: 2
      rate-limit: 100/m
  schedules:
    nightly: {cron: "30 2 * * *", zone: Europe/Berlin, body: build the report}
