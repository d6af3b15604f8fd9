# Run in the unpacked archive that bundles Java (linux-x64 or linux-arm64): docker build -t herald .
#   docker run -p 4150:4150 -p 4151:4151 -p 4161:4161 -p 4171:4171 -v herald:/data herald
# To see stored messages from the host, use the admin token: docker exec CONTAINER cat /data/admin-token
# The NSQ utilities are included: docker run herald nsq_tail --topic=orders --lookupd-http-address=node1:4161
FROM debian:12.11-slim@sha256:b1a741487078b369e78119849663d7f1a5341ef2768798f7b7406c4240f86aef
# Scripts and health checks that were written for NSQ's image, which is Alpine, use these commands.
RUN apt-get update && apt-get install -y --no-install-recommends busybox procps && rm -rf /var/lib/apt/lists/* \
  && for command in wget nc killall; do ln -sf /bin/busybox /usr/local/bin/$command; done
COPY . /opt/herald
# NSQ's image has its programs in three directories.
RUN useradd --system --uid 999 --user-group --home-dir /data --shell /usr/sbin/nologin herald \
  && install -d -o herald -g herald /data && ln -s /opt/herald/herald /usr/local/bin \
  && for directory in / /bin /usr/local/bin; do ln -s /opt/herald/*nsq* $directory; done
# There is no USER, because the volumes of an nsqd belong to root. With a new volume, add -u 999.
WORKDIR /data
VOLUME /data
EXPOSE 4150 4151 4152 4160 4161 4171
# /ping of a node, of nsqlookupd or of nsqadmin, whichever runs here. A starting node fails.
HEALTHCHECK --start-period=2m CMD ["bash", "-c", "for port in 4151 4161 4171; do exec 3<>/dev/tcp/127.0.0.1/$port && printf 'GET /ping HTTP/1.0\\r\\n\\r\\n' >&3 && case $(grep -o -m1 -e '^OK' -e 'is starting' <&3) in OK) exit 0;; is*) exit 1;; esac; done 2>/dev/null; exit 1"]
CMD ["herald", "start", "--data-path=/data"]
