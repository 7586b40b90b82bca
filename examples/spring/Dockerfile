# BASE can name another image of Debian or Ubuntu that has packages of OpenJDK 25.
ARG BASE=debian:trixie-slim

FROM ${BASE} AS java
# Java's package needs this folder, which slim images lack.
RUN mkdir -p /usr/share/man/man1 && apt-get update -qq \
    && apt-get install -y -qq --no-install-recommends openjdk-25-jre-headless

FROM java AS build
RUN apt-get install -y -qq --no-install-recommends openjdk-25-jdk-headless maven
WORKDIR /build
COPY pom.xml .
COPY src src
RUN mvn --batch-mode --quiet package

FROM java
COPY --from=build /build/target/orders.jar /orders.jar
USER nobody
ENTRYPOINT ["java", "-Xmx128m", "-jar", "/orders.jar"]
