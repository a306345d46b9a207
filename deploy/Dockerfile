# SPDX-License-Identifier: Apache-2.0
#
#   docker build -t covey -f deploy/Dockerfile .
#
# in the top folder of the source. Nothing in here needs BuildKit. --build-arg BASE=... takes another Debian 12, such
# as one from a registry of your own. The build tools come from conda-forge, by the micromamba of the image that
# --build-arg MICROMAMBA=... names.
#
# The dashboard and its manual are built from npm's registry. --build-arg DASHBOARD=none leaves them out; DASHBOARD=IMAGE takes
# /dashboard/static_files.c of an image, which node/admin/dashboard/scripts/build has written elsewhere.
#
# deploy/image/build runs only the last stage, around a program that is built already.
ARG BASE=debian:bookworm-slim
ARG DASHBOARD=npm
ARG MICROMAMBA=mambaorg/micromamba:2

FROM ${MICROMAMBA} AS toolchain
USER root
COPY deploy/packages/toolchain /src/deploy/packages/
RUN /src/deploy/packages/toolchain --own true

FROM ${BASE} AS none
RUN mkdir /dashboard

# Only the texts of the modules, so that a change of a C source does not build the dashboard again.
FROM ${BASE} AS texts
COPY node /src/node
RUN mkdir /texts && cd /src && find node -name dashboard.json -exec cp --parents -t /texts {} +

FROM ${BASE} AS npm
ARG DASHBOARD
COPY --from=toolchain /src /src
COPY --from=texts /texts /src
COPY node/admin/dashboard /src/node/admin/dashboard
COPY docs /src/docs
RUN mkdir /dashboard \
    && { [ "${DASHBOARD}" != npm ] || /src/deploy/packages/toolchain --own /src/node/admin/dashboard/scripts/build /dashboard; }

FROM ${DASHBOARD} AS dashboard

FROM ${BASE} AS build
COPY --from=toolchain /src /src
COPY deploy/packages /src/deploy/packages
RUN /src/deploy/packages/toolchain --own /src/deploy/packages/install build features raft
COPY . /src
COPY --from=dashboard /dashboard /dashboard
WORKDIR /src
RUN file=/dashboard/static_files.c; [ -e "$file" ] || file=OFF \
    && deploy/packages/toolchain --own cmake --preset release -DCOVEY_BENCH=OFF -DCOVEY_PACKAGE=OFF \
           -DCOVEY_DASHBOARD="$file" -DCOVEY_REQUIRE_FEATURES=ON -DCOVEY_ONE_BUILD=ON \
    && deploy/packages/toolchain --own cmake --build --preset release --target covey stamp \
    && strip -o /covey build/release/covey \
    && strip -o /stamp.so build/release/stamp.so

FROM ${BASE}
# The licences are those of the program. Each package of Debian has its own in /usr/share/doc/PACKAGE/copyright.
LABEL org.opencontainers.image.title="Covey" \
      org.opencontainers.image.description="A clustered MQTT broker" \
      org.opencontainers.image.licenses="Apache-2.0 AND LGPL-3.0-only WITH LGPL-3.0-linking-exception AND BSD-3-Clause"
COPY deploy/packages/install deploy/packages/runtime.txt deploy/packages/sinks.txt /tmp/packages/
# The program openssl is needed only while ca-certificates is installed, and the symbols files only to build packages.
# libcurl only decodes Brotli, and Covey uses one flavour of liburcu. Equal licence texts become links to one.
# c_rehash and the scripts in ssl/misc need the program openssl, and Covey loads neither an engine of OpenSSL nor its legacy provider.
# dpkg must not make the folders of manuals and translations again: it would rewrite the file list of each package that has them.
# Covey does not log in to Kerberos with a password (spake), and is no SASL server (sasldb).
# Only an installation needs the questions of ca-certificates, and the files of openssl.md5sums are gone.
RUN printf 'path-exclude=/usr/share/%s/*\n' man locale >/etc/dpkg/dpkg.cfg.d/covey \
    && /tmp/packages/install runtime sinks \
    && rm -rf /tmp/packages /var/lib/apt/lists/* /var/cache/apt/* /var/cache/debconf/* /var/lib/dpkg/*-old \
              /var/log/apt /var/log/dpkg.log /var/cache/ldconfig/* /etc/dpkg/dpkg.cfg.d/covey \
              /usr/lib/*/krb5/plugins/preauth/spake.so /usr/lib/*/sasl2/libsasldb.so* \
              /usr/bin/openssl /var/lib/dpkg/info/*.symbols /usr/lib/*/libbrotlienc.so* \
              /usr/lib/ssl/misc /usr/bin/c_rehash /usr/lib/*/engines-3/* /usr/lib/*/ossl-modules/legacy.so \
              /var/lib/dpkg/info/ca-certificates.templates /var/lib/dpkg/info/ca-certificates.config \
              /usr/lib/*/liburcu.so* /usr/lib/*/liburcu-bp.so* /usr/lib/*/liburcu-cds.so* /usr/lib/*/liburcu-mb.so* \
              /usr/lib/*/liburcu-memb.so* /usr/lib/*/liburcu-signal.so* \
    && : >/var/lib/dpkg/info/openssl.md5sums \
    && find /usr/share/doc -type f ! -name copyright -delete \
    && find /usr/share/doc -type f -exec sha256sum {} + | sort | while read -r sum file; do \
           if [ "$sum" = "$last" ]; then ln -sfr "$first" "$file" || exit 1; else last=$sum first=$file; fi; done \
    && groupadd --gid 10001 covey \
    && useradd --uid 10001 --gid 10001 --no-create-home --home-dir /var/lib/covey --shell /usr/sbin/nologin covey \
    && install -d -o 10001 -g 10001 -m 0700 /var/lib/covey /run/covey /run/covey-cluster
COPY --from=build /covey /usr/local/bin/covey
# For scripts and health checks that were written for EMQX. The Debian package has no such link: EMQX may be installed.
RUN ln -s covey /usr/local/bin/emqx_ctl
COPY --from=build /stamp.so /usr/lib/covey/plugins/stamp.so
COPY LICENSE deploy/debian/copyright /usr/share/doc/covey/
COPY deploy/image/covey.yaml /etc/covey/covey.yaml
# A library that is missing from deploy/packages/runtime.txt fails the build, not the first start.
RUN ! ldd /usr/local/bin/covey | grep 'not found' && covey check-config /etc/covey/covey.yaml

# So that `docker exec NODE covey ctl status` talks to this node.
ENV COVEY_CONFIG=/etc/covey/covey.yaml
USER 10001:10001
WORKDIR /var/lib/covey
VOLUME /var/lib/covey
# MQTT, MQTT over TLS, WebSocket, secure WebSocket, health, and what nodes say to each other (TCP and UDP)
EXPOSE 1883 8883 8083 8084 18083 7946 7946/udp
STOPSIGNAL SIGTERM
HEALTHCHECK --interval=10s --timeout=5s --start-period=60s CMD ["covey", "ping"]
ENTRYPOINT ["covey"]
CMD ["foreground", "--config", "/etc/covey/covey.yaml"]
