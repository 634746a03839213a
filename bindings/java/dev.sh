#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# shellcheck source=bindings/common.sh
. ../common.sh
brief=(-XX:+UseSerialGC -XX:TieredStopAtLevel=1) # for programs that end soon
export JAVA_HOME=$LEAT_TOOLCHAIN MAVEN_OPTS="${MAVEN_OPTS:-} ${brief[*]}"
runtime=${LEAT_RUNTIME:-$JAVA_HOME}
java=("$runtime/bin/java" --enable-native-access=ALL-UNNAMED)
tools=${XDG_CACHE_HOME:-$HOME/.cache}/leat/java-tools-$(cksum <pom.xml | cut -d' ' -f1)
programs=(src/test/java/*.java src/test/java/leat/{Buffer,Client,Library,Service}IT.java
  src/test/java/leat/driver/*.java examples/*.java)

maven() { mvn --batch-mode --quiet "$@"; }

# compile RELEASE CLASS_PATH ARGUMENT...
compile() {
  "$runtime/bin/javac" "${brief[@]/#/-J}" --release "$1" -Xlint:all,-path -Xdoclint:all/protected,-missing -Werror \
    -proc:none -cp "$2:$tools/*" -d "$LEAT_OUT/classes" "${@:3}"
}

# launchers CLASS_PATH
launchers() {
  launcher "$LEAT_OUT/java" "${java[@]}" "${brief[@]}" -cp "$1"
  launcher "$LEAT_OUT/bank" "$LEAT_OUT/java" Bank
  launcher "$LEAT_OUT/tally" "$LEAT_OUT/java" Tally
  launcher "$LEAT_OUT/junit" "${java[@]}" "${brief[@]}" -cp "$1:$tools/*" org.junit.runner.JUnitCore
  # With a small young generation, the process grows only if it leaks.
  launcher "$LEAT_OUT/driver" "${java[@]}" -XX:+UseSerialGC -Xmn4m -cp "$1" leat.driver.Driver
}

step_build() {
  if [ ! -d "$tools" ]; then
    maven -Pdev dependency:copy-dependencies -DoutputDirectory="$tools.$$"
    mv "$tools.$$" "$tools"
  fi
  compile 17 "$LEAT_OUT/classes" src/main/java/{leat,java/lang/foreign}/*.java
  rm -r "$LEAT_OUT/classes/java"
  compile "${LEAT_PROGRAMS_JAVA:-17}" "$LEAT_OUT/classes" "${programs[@]}"
  compile 22 "$LEAT_OUT/classes" src/main/java22/leat/*.java src/test/java/leat/Java22IT.java
  launchers "$LEAT_OUT/classes"
}

step_jar() {
  cp -r . "$LEAT_SCRATCH/source"
  JAVA_HOME=$runtime maven -f "$LEAT_SCRATCH/source" package
  mv "$LEAT_SCRATCH"/source/target/leat-*.jar "$LEAT_OUT/leat.jar"
}

step_programs() {
  cp "$LEAT_JAR" "$LEAT_OUT"
  compile 17 "$LEAT_JAR" "${programs[@]}"
  launchers "$LEAT_OUT/classes:$LEAT_OUT/leat.jar"
}

step_buffers() {
  "${java[@]}" "${brief[@]}" -cp "$LEAT_OUT/classes:$tools/*" org.junit.runner.JUnitCore leat.BufferIT
}

step_lint() {
  "${java[@]}" "${brief[@]}" -cp "$tools/*" com.puppycrawl.tools.checkstyle.Main -c checkstyle.xml -x module-info src examples
}

step_test() {
  local classes=(leat.ClientIT leat.LibraryIT)
  [ -n "${LEAT_RUNTIME:-}" ] || classes+=(leat.Java22IT)
  "$LEAT_OUT/junit" "${classes[@]}"
}

install_package() {
  LEAT_OUT=$1 step_jar
  cp "$2" "$1/Hello.java"
  launcher "$1/example" "${java[0]}" --enable-native-access=leat -p "$1/leat.jar" --add-modules leat "$1/Hello.java"
}

# The project takes its dependency from docs/develop/java.md. The user's own Maven repository stays as it is.
install_git() {
  local repository=-Dmaven.repo.local=${tools%/*}/maven
  rm -rf "${tools%/*}/maven/leat"
  git clone --quiet "$3" "$1/clone"
  maven "$repository" -f "$1/clone/bindings/java" install
  rm -rf "$1/clone"
  install -D "$2" "$1/src/main/java/Hello.java"
  {
    echo '<project><modelVersion>4.0.0</modelVersion><groupId>a</groupId><artifactId>a</artifactId><version>1</version>'
    sed -n '/<properties>/,/<\/properties>/p; /^  <build>/,/<\/build>/p' pom.xml
    echo "<dependencies>$(sed -n '/<dependency>/,/<\/dependency>/p' ../../docs/develop/java.md)</dependencies></project>"
  } >"$1/pom.xml"
  maven "$repository" -f "$1" compile dependency:copy-dependencies
  launcher "$1/example" "${java[@]}" -cp "$1/target/classes:$1/target/dependency/*" Hello
}

step "$@"
