<!-- SPDX-License-Identifier: Apache-2.0 -->
<project>
  <modelVersion>4.0.0</modelVersion>
  <groupId>leat</groupId>
  <artifactId>locker</artifactId>
  <version>1</version>
  <dependencies>
    <dependency>
      <groupId>org.redisson</groupId>
      <artifactId>redisson</artifactId>
      <!-- 4.9.0 stops asking for the master once a gateway answers a new connection's PING with MASTERDOWN. -->
      <version>3.40.2</version>
    </dependency>
  </dependencies>
</project>
