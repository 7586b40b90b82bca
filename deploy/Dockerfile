# The Millrace image: built in one stage, run in another that has only the libraries it needs.
#
#   docker build -f deploy/Dockerfile -t millrace .
#
# BUILDER and BASE can name other images of Debian 13, the first with GCC 16. BUILD_TYPE can name
# another build type of CMake.
ARG BUILDER=gcc:16-trixie
ARG BASE=debian:trixie-slim

FROM ${BUILDER} AS build
ENV DEBIAN_FRONTEND=noninteractive
# Debian 13 has CMake 4.4 in its backports, which are on the mirror that the image uses.
RUN apt-get update -qq \
    && apt-get indextargets --format 'deb $(REPO_URI) trixie-backports main' 'Codename: trixie' \
        | sort -u >/etc/apt/sources.list.d/backports.list \
    && apt-get update -qq \
    && apt-get install -y -qq --no-install-recommends cmake/trixie-backports >/dev/null
WORKDIR /src
COPY deploy/install deploy/libraft deploy/
RUN deploy/install
# libraft is linked into the program, so its license goes with it.
RUN mkdir /licenses \
    && find /usr -path '*/share/doc/libraft-dev/copyright' -exec cp {} /licenses/libraft-dev \;
COPY . .
ARG BUILD_TYPE=RelWithDebInfo
RUN cmake -S . -B /build -G Ninja -DCMAKE_BUILD_TYPE=${BUILD_TYPE} -DTESTS=OFF \
    && ninja -C /build millrace \
    && strip --strip-debug -o /millrace /build/millrace
# The packages that have its libraries. They are looked up by name, because here libstdc++ and
# libgcc_s are loaded from /usr/local, where they belong to no package.
RUN ldd /millrace | awk '$2 == "=>" { print "/usr/lib/*/" $1 }' | xargs dpkg-query -S \
    | cut -d: -f1 | sort -u >/libraries && cat /libraries && test -s /libraries

FROM ${BASE}
COPY --from=build /libraries /tmp/libraries
RUN apt-get update -qq \
    && DEBIAN_FRONTEND=noninteractive xargs apt-get install -y -qq --no-install-recommends \
        netcat-openbsd curl libcurl4 ca-certificates libgssapi-krb5-2 \
        </tmp/libraries >/dev/null \
    && rm -rf /var/lib/apt/lists/* /var/cache/apt /var/cache/debconf/*-old /var/log/apt \
        /var/log/dpkg.log /tmp/libraries \
    && useradd --system --uid 10092 --user-group --home-dir /var/lib/millrace --no-create-home \
        --shell /usr/sbin/nologin millrace
COPY deploy/image /tmp/image
RUN /tmp/image/install && rm -r /tmp/image
COPY --from=build /millrace /usr/local/bin/millrace
# This fails if Debian's libraries lack a symbol that GCC's own have.
RUN millrace version
COPY deploy/docker-* /usr/local/bin/
COPY --from=build /licenses /usr/share/doc/millrace/licenses
COPY web/vendor/LICENSE /usr/share/doc/millrace/licenses/console
USER millrace
WORKDIR /opt/kafka
VOLUME /var/lib/millrace
EXPOSE 9092
HEALTHCHECK --interval=5s --timeout=4s --start-period=30s --retries=3 CMD ["docker-healthcheck"]
ENTRYPOINT ["docker-entrypoint"]
CMD ["server"]
